import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync, type MessageTypeDefinition } from '@grpc/proto-loader';
import { gossipService, nodeService, reflectionDefinition } from '../index.ts';
import { electorService } from '../services.ts';

const packageDefinition = loadSync(
  ['gossip', 'node', 'elector'].map((name) => `herald/v1/${name}.proto`),
  { includeDirs: [fileURLToPath(new URL('../../generated/proto', import.meta.url))] },
);

interface MessageDescriptor {
  readonly name: string;
  readonly field: readonly { name: string; jsonName: string; typeName?: string }[];
  readonly nestedType?: readonly (MessageDescriptor & { options?: { mapEntry?: boolean } })[];
}

function descriptorBytes(): Buffer {
  const definition = reflectionDefinition()['herald.v1'];
  assert.ok(definition !== undefined && 'fileDescriptorProtos' in definition);
  const [bytes] = definition.fileDescriptorProtos as Buffer[];
  assert.ok(bytes !== undefined);
  return bytes;
}

function decodedDescriptor(): { package: string; messageType: readonly MessageDescriptor[] } {
  const codec = loadSync('google/protobuf/descriptor.proto', {})[
    'google.protobuf.FileDescriptorProto'
  ] as unknown as MessageTypeDefinition<object, ReturnType<typeof decodedDescriptor>>;
  return codec.deserialize(descriptorBytes());
}

describe('the package definition', () => {
  it('describes every method of the services, under the same path', () => {
    const services = [
      ['herald.v1.Gossip', gossipService],
      ['herald.v1.Node', nodeService],
      ['herald.v1.Elector', electorService],
    ] as const;
    for (const [name, service] of services) {
      const described = packageDefinition[name] as unknown as Record<
        string,
        { path: string; requestStream: boolean; responseStream: boolean; originalName: string }
      >;
      const shape = (method: { path: string; requestStream: boolean; responseStream: boolean }) => [
        method.path,
        method.requestStream,
        method.responseStream,
      ];
      assert.deepEqual(
        Object.values(service).map(shape),
        Object.values(described).map(shape),
        `${name} in the proto files and in the definitions`,
      );
      assert.deepEqual(
        Object.keys(service),
        Object.values(described).map((method) => method.originalName),
      );
    }
  });

  it('has one descriptor that uses the proto names and that protoc-based tools accept', () => {
    const file = decodedDescriptor();
    assert.equal(file.package, 'herald.v1');
    const message = (name: string) => file.messageType.find((candidate) => candidate.name === name);
    const leader = message('Leader');
    assert.deepEqual(
      leader?.field.map(({ name, jsonName }) => [name, jsonName]),
      [
        ['id', 'id'],
        ['address', 'address'],
        ['elector_address', 'electorAddress'],
        ['metadata', 'metadata'],
      ],
    );
    // protoc requires this name for a map field, and grpcurl otherwise rejects the whole file.
    assert.equal(leader.field[3]?.typeName, 'MetadataEntry');
    assert.deepEqual(
      leader.nestedType?.map(({ name, options }) => [name, options?.mapEntry]),
      [['MetadataEntry', true]],
    );
    for (const definition of Object.values(reflectionDefinition())) {
      if (!('fileDescriptorProtos' in definition)) continue;
      assert.deepEqual(definition.fileDescriptorProtos, [descriptorBytes()]);
    }
  });

  it('can be loaded by grpc-js', () => {
    const { herald } = loadPackageDefinition(packageDefinition);
    assert.ok(herald !== undefined && 'v1' in herald);
  });
});
