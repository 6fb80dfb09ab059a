/** Collects the type declarations of a library: those that its entries reach, and no others. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildIfOutdated } from './build-step.mjs';

const DECLARATIONS = {
  inputs: ['packages', 'services', 'tsconfig.base.json', 'tsconfig.declarations.json'],
  output: 'dist/types',
  stamp: 'dist/stamps/types',
};

/** A comment, which is skipped, or the name of an imported module. */
const imports = /\/\*[^]*?\*\/|\/\/.*|(?<=\b(?:from |import |import\(|require\()['"])([^'"]+)/g;

/** Lets the compiler write the declarations of all workspaces, unless they are up to date. */
export function writeDeclarations() {
  const compiler = [
    'node_modules/typescript-native/bin/tsc',
    '--project',
    'tsconfig.declarations.json',
  ];
  return buildIfOutdated(DECLARATIONS, async () =>
    execFileSync(process.execPath, compiler, { stdio: 'inherit' }),
  );
}

/** The file with the declarations of a source file. */
export function declarationsOf(source) {
  if (source.endsWith('.d.ts')) return source;
  return resolve(DECLARATIONS.output, relative('.', source)).replace(/\.ts$/, '.d.ts');
}

/**
 * Copies the declarations of these source files, and of all that they import. Those of a library that is not installed
 * with the package are copied too.
 *
 * @param placeOf gives the path of a file's copy
 * @param isInstalled tells by the name in an import
 * @returns the files that were copied, and the names that they still import
 */
export async function copyDeclarations(entries, placeOf, isInstalled) {
  await writeDeclarations();
  const files = new Set(entries);
  const imported = new Set();

  for (const file of files) {
    const text = readFileSync(declarationsOf(file), 'utf8').replace(imports, (match, name) => {
      if (name === undefined || isBuiltin(name)) return match;
      if (isInstalled(name)) {
        imported.add(name);
        return match;
      }
      const target = sourceOf(name, file);
      files.add(target);
      return importPath(placeOf(file), placeOf(target));
    });
    mkdirSync(dirname(placeOf(file)), { recursive: true });
    writeFileSync(placeOf(file), forEditors(text));
  }
  return { files, imported };
}

/** An editor shows nothing for `@internal`, but strikes a deprecated name through. */
function forEditors(text) {
  return text.replaceAll('@internal', '@deprecated Only for Herald itself.');
}

/** How one file imports the declarations in another. */
export function importPath(from, to) {
  return relative(dirname(from), to)
    .replace(/^(?!\.\.\/)/, './')
    .replace(/\.d\.ts$/, '.js');
}

/** The source file or library's declarations behind an import. */
function sourceOf(name, importer) {
  const path = name.startsWith('.') ? join(dirname(importer), name) : typesOfLibrary(name);
  const stem = path.replace(/(\.d)?\.[jt]s$/, '');
  const found = [`${stem}.d.ts`, `${stem}.ts`, `${stem}/index.d.ts`].find((file) =>
    existsSync(file),
  );
  if (found === undefined) throw new Error(`${importer} imports ${name}, which has no types`);
  return found;
}

function typesOfLibrary(name) {
  if (name.startsWith('@herald/')) return fileURLToPath(import.meta.resolve(name));
  const folder = resolve('node_modules', name);
  if (!existsSync(join(folder, 'package.json'))) return folder;
  const { types, typings, main } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return join(folder, types ?? typings ?? main ?? '');
}
