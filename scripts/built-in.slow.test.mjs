/** The generated services that stand in for proto-loader in the published packages. */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { it } from 'node:test';
import { loadSync } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import { protoFiles, protoLoaders } from './built-in.mjs';

const scalars = { string: 'ä', bool: true, bytes: Buffer.from([0, 255]) };

/** A message in which every field is set, down to this depth. */
function filled({ fieldsArray }, depth) {
  const valueOf = ({ long, resolvedType, type }) => {
    if (resolvedType instanceof protobuf.Enum) return Object.keys(resolvedType.values).at(-1);
    if (resolvedType) return filled(resolvedType, depth - 1);
    return scalars[type] ?? (long ? '9007199254740993' : 7);
  };
  const entry = (field) => {
    const value = valueOf(field);
    if (field.map) return [field.name, { key: value }];
    return [field.name, field.repeated ? [value] : value];
  };
  return depth === 0 ? {} : Object.fromEntries(fieldsArray.map(entry));
}

for (const [name, file, proto, parsing] of protoLoaders) {
  it(`the generated services of ${name}/${proto} read and write as proto-loader's do`, async () => {
    const path = resolve('node_modules', name, proto);
    const options = { ...parsing, longs: String, enums: String, defaults: true, oneofs: true };
    const code = protoFiles.load
      .handler(`${resolve('node_modules', name, file)}.services.mjs`)
      .replace('protobufjs/minimal.js', (library) => import.meta.resolve(library));
    const { services } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
    const generated = services(options);
    const root = new protobuf.Root().loadSync(path, parsing).resolveAll();
    const loaded = Object.entries(loadSync(path, options)).filter(([, { format }]) => !format);
    assert.deepEqual(Object.keys(generated).sort(), loaded.map(([service]) => service).sort());

    for (const [service, methods] of loaded) {
      for (const [method, theirs] of Object.entries(methods)) {
        const ours = generated[service][method];
        for (const key of ['path', 'originalName', 'requestStream', 'responseStream']) {
          assert.equal(ours[key], theirs[key], `${key} of ${method}`);
        }
        const { resolvedRequestType, resolvedResponseType } = root.lookup(service).methods[method];
        const types = { request: resolvedRequestType, response: resolvedResponseType };
        for (const [side, type] of Object.entries(types)) {
          const [write, read] = [`${side}Serialize`, `${side}Deserialize`];
          for (const message of [0, 1, 4].map((depth) => filled(type, depth))) {
            const bytes = theirs[write](message);
            assert.deepEqual(ours[write](message), bytes, `${side} of ${method}`);
            assert.deepEqual(ours[read](bytes), theirs[read](bytes), `${side} of ${method}`);
          }
        }
      }
    }
  });
}
