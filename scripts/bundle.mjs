/**
 * Bundles assembled packages, because Node takes longer to find and link a module than to run it. The program gets one
 * file for each command instead of some 700 modules. No library has its dependencies inside, so that a program which
 * uses gRPC itself does not load it twice.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { rolldown } from 'rolldown';

/** What is started by its path, as a process or a worker: the name in the bundle, and the file in the package. */
const entries = {
  main: 'dist/main.js',
  'last-will/guardian': 'lib/elector/dist/last-will/guardian.js',
  'node-worker': 'lib/lab/dist/node-worker.js',
  'obey-cut-off': 'lib/testbed/dist/network/obey-cut-off.js',
};

/** Libraries of which only what is used is kept. All others may do something when they are loaded. */
const pure = /\/node_modules\/(zod|pino|prom-client|@opentelemetry)\//;

/** @param folder an assembled package; the bundle goes to `program/` in it, and `dist/main.js` loads it */
export async function bundleProgram(folder) {
  const out = join(folder, 'program');
  const files = Object.entries(entries).map(([name, file]) => [name, join(folder, file)]);
  const isEntry = (path) => files.some(([, file]) => file === path);
  const bundle = await rolldown({
    input: Object.fromEntries(files),
    platform: 'node',
    treeshake: {
      moduleSideEffects: (id) => !pure.test(id) && (!id.startsWith(folder) || isEntry(id)),
    },
    plugins: [{ name: 'paths', transform: (code, id) => withPaths(code, id) }],
  });
  const { output } = await bundle.write({
    dir: out,
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  });
  writeFileSync(join(out, 'LICENSES.txt'), licences(output.flatMap(({ moduleIds }) => moduleIds)));
  writeFileSync(join(folder, 'dist/main.js'), "import '../program/main.js';\n");

  /** Modules move, and the files that they name by a path beside them do not. */
  function withPaths(code, id) {
    if (id.includes('/node_modules/')) return withFolderName(code, id);
    return code
      .replace(/new URL\((['"])([^'"]+)\1, import\.meta\.url\)/g, (_, __, path) => {
        return `new URL('${placeOf(join(dirname(id), path))}', import.meta.url)`;
      })
      .replace(/import\.meta\.resolve\((['"])(\.[^'"]+)\1\)/g, (_, __, path) => {
        return `import.meta.resolve('${placeOf(join(dirname(id), path))}')`;
      });
  }

  function placeOf(path) {
    const [name] = files.find(([, file]) => file === path) ?? [];
    if (name === undefined && !existsSync(path)) throw new Error(`the program names ${path}`);
    if (name !== undefined) return `./${name}.js`;
    return `${relative(out, path)}${path.endsWith('/') ? '/' : ''}`;
  }
}

/** Replaces the modules of an assembled library by one file for each of its `exports`, and the files that these share. */
export async function bundleLibrary(folder, exports) {
  const files = Object.values(exports).map((entry) => join(entry.default));
  const bundle = await rolldown({
    input: Object.fromEntries(files.map((file) => [file, join(folder, file)])),
    platform: 'node',
    external: (id) => !id.startsWith('.') && !isAbsolute(id),
  });
  const { output } = await bundle.generate({
    entryFileNames: '[name]',
    chunkFileNames: 'dist/[name]-[hash].js',
    // Users see the names of classes in logs and in the debugger.
    keepNames: true,
    minifyInternalExports: false,
  });
  for (const name of readdirSync(folder, { recursive: true })) {
    if (name.endsWith('.js')) rmSync(join(folder, name));
  }
  for (const { code, fileName } of output) {
    if (code.includes('import.meta')) throw new Error(`${fileName} names a file that has moved`);
    writeFileSync(join(folder, fileName), code);
  }
}

/** Libraries read proto files beside them. They are installed all the same, wherever npm puts them. */
function withFolderName(code, id) {
  if (!/\b__dirname\b/.test(code)) return null;
  const [, library, file] = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\/(.*)$/.exec(id);
  const manifest = `import.meta.resolve('${library}/package.json')`;
  const folder = `process.getBuiltinModule('node:url').fileURLToPath(new URL('./${dirname(file)}', ${manifest}))`;
  return code.replace(/\b__dirname\b/g, folder);
}

/** The licences of the libraries whose code is in these modules. */
function licences(modules) {
  const folders = new Set(
    modules.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []),
  );
  return [...folders]
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json')));
      const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
      const text = file === undefined ? '' : readFileSync(join(folder, file), 'utf8').trim();
      return `${name} ${version}, ${license}\n\n${text}\n`;
    })
    .sort()
    .join(`\n${'-'.repeat(80)}\n\n`);
}
