/**
 * Writes a module with the functions that encode and decode each message. protobufjs would
 * otherwise read the proto files and compile these functions in each process, which takes as long
 * as loading grpc-js.
 */
import protobuf from 'protobufjs';

/** What that module exports, for TypeScript. */
const exportedTypes = `import type { Writer } from 'protobufjs';
/** By their names with the package, e.g. \`herald.v1.Frame\`. */
export const messages: Readonly<Record<string, MessageFunctions>>;
export const methods: readonly Method[];
export interface MessageFunctions {
  fromObject(plain: object): object;
  encode(message: object): Writer;
  decode(bytes: Uint8Array): object;
  toObject(message: object, options: object): object;
}
export interface Method {
  readonly path: string;
  readonly requestType: string;
  readonly responseType: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}
`;

/** @param root the proto files, resolved */
export function messagesModule(root) {
  const parts = [...partsOf(root)];
  const ofClass = (Class) => parts.filter((part) => part instanceof Class);
  const values = (member) => [keyOf(member), { values: member.valuesById }];
  return [
    "import protobuf from 'protobufjs/minimal.js';",
    'const { Reader, Writer, util } = protobuf;',
    `const enums = ${JSON.stringify(Object.fromEntries(ofClass(protobuf.Enum).map(values)))};`,
    `export const messages = {\n${ofClass(protobuf.Type).map(messageSource).join('')}};`,
    `export const methods = ${JSON.stringify(ofClass(protobuf.Service).flatMap(methodsOf))};`,
    '',
  ].join('\n');
}

/**
 * That module with `services(options)`, which returns the services as proto-loader's `loadSync(path, options)` does,
 * but without descriptors.
 *
 * @param root the proto files, resolved
 */
export function servicesModule(root) {
  const method = ({ name, parent, resolvedRequestType, resolvedResponseType, ...streams }) => `
    ${name}: {
      path: '/${keyOf(parent)}/${name}',
      originalName: '${name.replace(/^.|(?<=[A-Z])[A-Z]/g, (letter) => letter.toLowerCase())}',
      requestStream: ${streams.requestStream === true},
      responseStream: ${streams.responseStream === true},
      requestSerialize: writer('${keyOf(resolvedRequestType)}'),
      requestDeserialize: reader('${keyOf(resolvedRequestType)}', options),
      responseSerialize: writer('${keyOf(resolvedResponseType)}'),
      responseDeserialize: reader('${keyOf(resolvedResponseType)}', options),
    }`;
  const services = [...partsOf(root)]
    .filter((part) => part instanceof protobuf.Service)
    .map((service) => `'${keyOf(service)}': {${service.methodsArray.map(method)}}`);
  return `${messagesModule(root)}
const writer = (name) => (plain) => messages[name].encode(messages[name].fromObject(plain)).finish();
const reader = (name, options) => (bytes) => messages[name].toObject(messages[name].decode(bytes), options);
export const services = (options) => ({${services}});
`;
}

/**
 * The declarations of that module, and the types that the compiler checks the tables against (`src/codec/schema.ts`).
 *
 * @param root the proto files, resolved
 */
export function messagesTypes(root) {
  const parts = [...partsOf(root)];
  const messages = parts
    .filter((part) => part instanceof protobuf.Type)
    .map((type) => {
      const fields = type.fieldsArray.map((field) => `${field.name}: ${fieldType(field)}`);
      return `  '${nameOf(type)}': { ${fields.join('; ')} };\n`;
    });
  const calls = parts
    .filter((part) => part instanceof protobuf.Service)
    .flatMap(({ methodsArray }) => methodsArray)
    .map(({ parent, name, resolvedRequestType: request, resolvedResponseType: response }) => {
      return `  '${parent.name}/${name}': { request: ${typeOf(request)}; response: ${typeOf(response)} };\n`;
    });
  return `${exportedTypes}/** By their names without the package. */
export interface ProtoMessages {\n${messages.join('')}}
export interface ProtoMethods {\n${calls.join('')}}
`;
}

function fieldType({ map, repeated, resolvedType, type, long }) {
  const scalars = { string: 'string', bool: 'boolean', bytes: 'Uint8Array' };
  const one = resolvedType ? typeOf(resolvedType) : (scalars[type] ?? (long ? 'bigint' : 'number'));
  if (map) return `Record<string, ${one}>`;
  return repeated ? `readonly (${one})[]` : one;
}

function typeOf(type) {
  if (type instanceof protobuf.Type) return `ProtoMessages['${nameOf(type)}']`;
  const names = Object.keys(type.values).filter((name) => !name.endsWith('UNSPECIFIED'));
  return names.map((name) => `'${name}'`).join(' | ');
}

function nameOf({ name, parent }) {
  return parent instanceof protobuf.Type ? `${nameOf(parent)}.${name}` : name;
}

function* partsOf({ nestedArray }) {
  for (const part of nestedArray) {
    yield part;
    if (part instanceof protobuf.Namespace) yield* partsOf(part);
  }
}

function keyOf({ fullName }) {
  return fullName.slice(1);
}

/** The functions that `Type.setup` of protobufjs compiles, with the types that they refer to by name. */
function messageSource(type) {
  const functions = {
    ctor: protobuf.Type.generateConstructor(type),
    encode: protobuf.encoder(type),
    decode: protobuf.decoder(type),
    fromObject: protobuf.converter.fromObject(type),
    toObject: protobuf.converter.toObject(type),
  };
  const members = Object.entries(functions).map(([name, source]) => `${name}: ${source},\n`);
  const source = members.join('').replace(/\btypes\[(\d+)\]/g, (_, index) => {
    const { resolvedType } = type.fieldsArray[index];
    const table = resolvedType instanceof protobuf.Enum ? 'enums' : 'messages';
    return `${table}['${keyOf(resolvedType)}']`;
  });
  return `'${keyOf(type)}': {\n${source}},\n`;
}

function methodsOf(service) {
  return service.methodsArray.map((method) => ({
    path: `/${keyOf(service)}/${method.name}`,
    requestType: method.resolvedRequestType.name,
    responseType: method.resolvedResponseType.name,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
  }));
}
