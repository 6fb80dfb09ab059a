/** Functions, types and error codes of the libraries, from their declarations and comments. */
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { declarationsOf, writeDeclarations } from './declarations.mjs';

await writeDeclarations();

export const libraries = {
  herald: declarationsOf('packages/cli/src/index.ts'),
  'herald/testing': declarationsOf('packages/cli/src/testing.ts'),
  '@herald/client': declarationsOf('packages/client/src/index.ts'),
  '@herald/client/grpc': declarationsOf('packages/client/src/grpc-native/index.ts'),
  '@herald/client/opentelemetry': declarationsOf('packages/client/src/opentelemetry.ts'),
  '@herald/client/testing': declarationsOf('packages/client/src/memory/index.ts'),
};

const options = { module: ts.ModuleKind.NodeNext, lib: ['lib.es5.d.ts'], types: [] };
const host = ts.createCompilerHost(options);
// Types of other packages are only named here, and take seconds to read.
host.resolveModuleNameLiterals = (literals, from) =>
  literals.map(({ text }) => {
    if (text.startsWith('.'))
      return ts.resolveModuleName(
        text,
        from,
        options,
        host,
        undefined,
        undefined,
        ts.ModuleKind.ESNext,
      );
    if (!text.startsWith('@herald/')) return { resolvedModule: undefined };
    const resolvedFileName = declarationsOf(fileURLToPath(import.meta.resolve(text)));
    return { resolvedModule: { resolvedFileName, extension: ts.Extension.Dts } };
  });
const program = ts.createProgram(Object.values(libraries), options, host);
const checker = program.getTypeChecker();

const targetOf = (symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

function exportsOf(file) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  return checker.getExportsOfModule(module).map(targetOf);
}

const aboutOf = (symbol) => ts.displayPartsToString(symbol.getDocumentationComment(checker));

/** A declaration as it is written, without comments and modifiers. */
const textOf = ({ declarations: [declaration] }) =>
  declaration
    .getText()
    .replaceAll(/\/\*\*.*?\*\//gs, '')
    .replace(/^get (\w+)\(\)/, '$1')
    .replaceAll(/\b(export|declare|readonly|function) /g, '')
    .replaceAll(/\s+/g, ' ')
    .replace(/;$/, '');

const isOurs = ({ declarations: [declaration] = [] }) =>
  declaration !== undefined &&
  !/node_modules\/(?!@herald\/)/.test(declaration.getSourceFile().fileName);

const isPublic = (symbol) =>
  isOurs(symbol) &&
  !/^(#|__@)/.test(symbol.name) &&
  !symbol.getJsDocTags(checker).some(({ name }) => name === 'internal');

/** The public members of a type, including inherited ones. */
const membersOf = (symbol) =>
  checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol)).filter(isPublic);

/** Interfaces that a program fills in as the value of an option, such as `etcd.user`, whether exported or not. */
function nestedOptionsOf(symbol) {
  if (!symbol.name.endsWith('Options')) return [];
  return membersOf(symbol)
    .map((member) => checker.getTypeOfSymbol(member))
    .flatMap((type) => (type.isUnion() ? type.types : [type]))
    .filter((type) => type.isClassOrInterface() && !type.isClass() && isOurs(type.symbol))
    .map((type) => type.symbol);
}

const hasMembers = ({ flags }) => (flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;

/** For each member's declaration, the type to describe it under: the one that declares it, or else the first heir. */
function homesIn(types) {
  const homes = new Map();
  for (const type of types) {
    for (const { declarations } of membersOf(type)) {
      const [member] = declarations;
      if (!homes.has(member) || type.declarations.includes(member.parent)) homes.set(member, type);
    }
  }
  return homes;
}

const overloadsOf = (symbol) =>
  checker
    .getTypeOfSymbol(symbol)
    .getCallSignatures()
    .map((signature) => [textOf({ declarations: [signature.declaration] }), aboutOf(signature)]);

function rowsOf(symbol, homes) {
  if (symbol.flags & ts.SymbolFlags.Variable) return [[symbol.name, aboutOf(symbol)]];
  if (symbol.flags & ts.SymbolFlags.Function) return overloadsOf(symbol);
  if (!hasMembers(symbol)) return [[textOf(symbol), aboutOf(symbol)]];
  const rows = [];
  const inherited = new Map();
  for (const member of membersOf(symbol)) {
    const home = homes.get(member.declarations[0]);
    if (home === symbol) rows.push([textOf(member), aboutOf(member)]);
    else inherited.set(home, [...(inherited.get(home) ?? []), member.name]);
  }
  for (const [home, names] of inherited) rows.push([names.join(', '), `See \`${home.name}\`.`]);
  return rows;
}

/**
 * For each library, its exports. Their `rows` are a declaration or a type's members, with comments. Each is described
 * once.
 */
export function describeLibraries() {
  const described = new Set();
  const listed = Object.entries(libraries).map(([library, file]) => {
    const exported = exportsOf(file).filter((each) => !isErrorCode(each));
    const all = new Set([...exported, ...exported.flatMap(nestedOptionsOf)]);
    const symbols = [...all].filter((each) => !described.has(each));
    for (const symbol of symbols) described.add(symbol);
    return [library, symbols];
  });
  const homes = homesIn([...described].filter(hasMembers));
  return listed.map(([library, symbols]) => [
    library,
    symbols.map((each) => ({ name: each.name, about: aboutOf(each), rows: rowsOf(each, homes) })),
  ]);
}

const isErrorCode = ({ name }) => name.endsWith('ErrorCode');

/** Reads the error codes from the comments of their types, which list them as `- CODE: meaning.` */
export function describeErrorCodes() {
  return [libraries.herald, libraries['@herald/client']].map(exportsOf).map((symbols) => {
    const type = symbols.find(isErrorCode);
    const error = symbols.find(({ members }) => {
      const code = members?.get('code');
      return code !== undefined && textOf(code) === `code: ${type.name}`;
    });
    const items = aboutOf(type).matchAll(/^- `(\w+)`: (.*?)\.?$(?=\n- |(?![^]))/gms);
    return [error.name, Array.from(items, ([, code, meaning]) => [code, meaning])];
  });
}

/**
 * Lines for the snapshot of the interface: each export, and the parts of each type that options and results are made
 * of.
 */
export function listDeclarations() {
  const lines = [];
  const reached = new Set();
  for (const [library, file] of Object.entries(libraries)) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file));
    for (const symbol of checker.getExportsOfModule(module)) {
      const isValue =
        (targetOf(symbol).flags & ts.SymbolFlags.Value) !== 0 &&
        !symbol.declarations.some(ts.isTypeOnlyExportDeclaration);
      lines.push(`export ${library} ${symbol.name}${isValue ? '' : ' (type)'}`);
      reached.add(targetOf(symbol));
    }
  }
  const reach = (node) => {
    const named = ts.isTypeReferenceNode(node) && checker.getSymbolAtLocation(node.typeName);
    const { Interface, TypeAlias } = ts.SymbolFlags;
    if (named && targetOf(named).flags & (Interface | TypeAlias)) reached.add(targetOf(named));
    ts.forEachChild(node, reach);
  };
  // The loop also visits the symbols that it adds.
  for (const symbol of reached) {
    for (const part of isOurs(symbol) ? partsOf(symbol) : []) {
      lines.push(`type ${symbol.name}: ${textOf({ declarations: [part] })}`);
      reach(part);
      // A message's type is inferred from its codec, so its declaration does not show the fields.
      if (part.type?.typeName?.text !== 'ValueOf') continue;
      const fields = checker.getTypeAtLocation(part.type).getProperties();
      lines.push(...fields.map(({ name }) => `type ${symbol.name}: has ${name}`));
    }
  }
  return lines;
}

/** Members, overloads or the alternatives of a union, so that an addition changes no other line. */
function partsOf(symbol) {
  const [{ type }] = symbol.declarations;
  if (!hasMembers(symbol)) {
    if (symbol.flags & ts.SymbolFlags.Function) return symbol.declarations;
    if (type && ts.isUnionTypeNode(type)) return type.types;
    return type?.members ?? symbol.declarations;
  }
  const statics = [...(symbol.exports?.values() ?? [])].filter(isPublic);
  return [...membersOf(symbol), ...statics].flatMap(({ declarations }) => declarations);
}
