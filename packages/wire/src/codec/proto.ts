/** Builds codecs that convert the messages of the proto files between bytes and domain values. */
import { readFileSync } from 'node:fs';
import type { PackageDefinition } from '@grpc/proto-loader';
import {
  messages,
  methods,
  type Method,
  type ProtoMessages,
  type ProtoMethods,
} from '../../generated/messages.js';
import { WireError } from '../base/errors.ts';
import type { Field } from './schema.ts';

/** The options that convert a decoded message to the plain object that a `Field` reads. */
const asPlain = { enums: String, defaults: true, oneofs: true };

/** All services and messages of `herald.v1`, for gRPC server reflection, which reads nothing but descriptors. */
export function reflectionDefinition(): PackageDefinition {
  const file = readFileSync(new URL('../../generated/descriptor.bin', import.meta.url));
  return definitionOf('herald.v1', file);
}

/** The definition of gRPC's standard health service. */
export function healthDefinition(): PackageDefinition {
  const file = readFileSync(new URL('../../generated/health-descriptor.bin', import.meta.url));
  return definitionOf('grpc.health.v1', file);
}

function definitionOf(name: string, file: Buffer): PackageDefinition {
  const descriptor = { fileDescriptorProtos: [file] };
  return { [name]: descriptor as unknown as PackageDefinition[string] };
}

/** @param name as in the proto file, e.g. `Node/GetLeader` */
export function methodOf(name: keyof ProtoMethods): Method {
  const found = methods.find(({ path }) => path === `/herald.v1.${name}`);
  if (found === undefined) throw new Error(`method ${name} is not in the proto files`);
  return found;
}

/** Converts a message between its domain value and bytes. */
export interface Codec<Value> {
  /** @throws WireError */
  readonly encode: (value: Value) => Buffer;
  /** @throws WireError */
  readonly decode: (bytes: Uint8Array) => Value;
}

/**
 * Selects the messages that skip protobufjs's conversion from and to plain objects, which copies
 * every nested message. Their enums are numbers, and a field that was not sent is undefined.
 */
type IsDirect = (message: object) => boolean;

/**
 * A codec for a message of at most `bytesMax` bytes. A call compiles only if the table and the proto file have the same
 * fields, types and enum values, at every depth.
 */
export function codecOf<Name extends keyof ProtoMessages, Value>(
  name: Name,
  field: Field<Value, ProtoMessages[NoInfer<Name>]>,
  bytesMax: number,
  isDirect?: IsDirect,
): Codec<Value> {
  return withTable(rawCodec(name, bytesMax, isDirect), field);
}

/** The caller ensures that the table is that of the codec's message. */
export function withTable<Value, Proto>(
  raw: Codec<object>,
  field: Field<Value, Proto>,
): Codec<Value> {
  return {
    encode: (value) => raw.encode(field.write(value) as object),
    decode: (bytes) => field.read(raw.decode(bytes) as never),
  };
}

/** A message that is written without a table. It names every field, and those that are `undefined` are not sent. */
export type Written<Proto> = Proto extends Uint8Array
  ? Proto
  : { readonly [Name in keyof Proto]: Written<Proto[Name]> | undefined };

/** Like `codecOf`, but for the plain objects of the generated code. Nothing checks `Raw`. */
export function rawCodec<Raw extends object>(
  name: string,
  bytesMax = Infinity,
  isDirect?: IsDirect,
): Codec<Raw> {
  const type = ['herald.v1', 'google.rpc', 'envoy.service.discovery.v3']
    .map((package_) => messages[`${package_}.${name}`])
    .find((found) => found !== undefined);
  if (type === undefined) throw new Error(`message ${name} is not in the proto files`);
  const checkLength = ({ byteLength }: Uint8Array): void => {
    if (byteLength <= bytesMax) return;
    const rule = `must be at most ${bytesMax} bytes long, got ${byteLength}`;
    throw new WireError('LIMIT_EXCEEDED', undefined, rule);
  };
  return {
    encode: (message) => {
      const bytes = type
        .encode(isDirect?.(message) ? message : type.fromObject(message))
        .finish() as Buffer;
      checkLength(bytes);
      return bytes;
    },
    decode: (bytes) => {
      checkLength(bytes);
      try {
        const message = type.decode(asBuffer(bytes));
        return (isDirect?.(message) ? message : type.toObject(message, asPlain)) as Raw;
      } catch (error) {
        throw new WireError('MALFORMED', undefined, `these bytes are not a valid ${name}`, error);
      }
    },
  };
}

/** protobufjs reads strings several times faster from a Buffer than from a bare Uint8Array. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A received message that is not valid. */
export interface Malformed {
  readonly kind: 'malformed';
  readonly error: WireError;
}

/**
 * Returns the result of `decode`, or its error as a value. A gRPC decoder must not throw, because
 * grpc-js would end the call with INTERNAL and hide the reason from both ends.
 */
export function orMalformed<Value>(decode: () => Value): Value | Malformed {
  try {
    return decode();
  } catch (thrown) {
    return { kind: 'malformed', error: WireError.from(thrown) };
  }
}
