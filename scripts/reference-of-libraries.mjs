/** What the libraries say of themselves: functions, types and error codes, from their declarations and comments. */
import ts from 'typescript';

const libraries = {
  herald: 'packages/cli/dist/index.d.ts',
  '@herald/client': 'packages/client/dist/index.d.ts',
  '@herald/client/grpc': 'packages/client/dist/grpc-native/index.d.ts',
  '@herald/client/opentelemetry': 'packages/client/dist/opentelemetry.d.ts',
  '@herald/client/testing': 'packages/client/dist/memory/index.d.ts',
};

const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };
const host = ts.createCompilerHost(options);
// Types of other packages are only named here, and take seconds to read.
host.resolveModuleNameLiterals = (literals, from) =>
  literals.map(({ text }) =>
    /^(\.|@herald\/)/.test(text)
      ? ts.resolveModuleName(text, from, options, host, undefined, undefined, ts.ModuleKind.ESNext)
      : { resolvedModule: undefined },
  );
const program = ts.createProgram(Object.values(libraries), options, host);
const checker = program.getTypeChecker();

function exportsOf(file) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  return checker.getExportsOfModule(module).map((symbol) => {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return isAlias ? checker.getAliasedSymbol(symbol) : symbol;
  });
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

/** For each library: functions, and members of types, with what is said of them. A type is told of once. */
export function describeLibraries() {
  const described = new Set();
  return Object.entries(libraries).map(([library, file]) => {
    const symbols = exportsOf(file).filter((each) => !described.has(each) && !isErrorCode(each));
    for (const symbol of symbols) described.add(symbol);
    const rows = symbols.flatMap((symbol) => {
      const { Constructor, Function, TypeAlias } = ts.SymbolFlags;
      if (symbol.flags & (Function | TypeAlias)) return [[textOf(symbol), aboutOf(symbol)]];
      const members = [...(symbol.members?.values() ?? [])].filter(
        ({ flags }) => (flags & Constructor) === 0,
      );
      return members.map((each) => [`${symbol.name}.${textOf(each)}`, aboutOf(each)]);
    });
    return [library, rows.filter(([, about]) => about !== '')];
  });
}

const isErrorCode = ({ name }) => name.endsWith('ErrorCode');

/** From the lists above the types of error codes: `- CODE: meaning.` */
export function describeErrorCodes() {
  const types = [libraries.herald, libraries['@herald/client']]
    .flatMap(exportsOf)
    .filter(isErrorCode);
  return types.flatMap((type) =>
    [...aboutOf(type).matchAll(/^- `(\w+)`: (.*?)\.?$(?=\n- |(?![^]))/gms)].map(
      ([, code, meaning]) => [code, type.name.replace(/Code$/, ''), meaning],
    ),
  );
}
