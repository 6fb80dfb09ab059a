/**
 * Bundler plugins that inline the files which code reads from beside itself. This is needed because a user's bundler
 * moves the code without those files, and because the libraries that are bundled here are not installed.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import protobuf from 'protobufjs';
import { rolldown } from 'rolldown';
import { servicesModule } from '../packages/wire/messages-module.mjs';

/** Replaces `readFileSync(new URL('…', import.meta.url))` by the file's content. */
export const ownFiles = {
  name: 'own files',
  transform: {
    filter: { code: 'import.meta.url', id: { exclude: /\/node_modules\// } },
    handler: (code, id) =>
      code.replace(
        /readFileSync\(new URL\('([^']+)', import\.meta\.url\)(, 'utf8')?\)/g,
        (_, path, isText) => {
          const content = readFileSync(join(dirname(id), path));
          if (isText) return JSON.stringify(content.toString());
          return `Buffer.from('${content.toString('base64')}', 'base64')`;
        },
      ),
  },
};

/** Modules of libraries that load a proto file, and the option with which they parse it. */
export const protoLoaders = [
  ['etcd3', 'lib/connection-pool.js', 'proto/rpc.proto', { keepCase: true }],
  ['grpc-health-check', 'build/src/health.js', 'proto/health/v1/health.proto', { keepCase: true }],
  ...['v1', 'v1alpha'].map((version) => [
    '@grpc/reflection',
    `build/src/implementations/reflection-${version}.js`,
    `build/proto/grpc/reflection/${version}/reflection.proto`,
    { keepCase: false },
  ]),
];

/** The ending of a generated module's name. The name begins with the path of the module that uses it. */
const generated = '.services.mjs';
const loaderAt = (id) =>
  protoLoaders.find(([name, file]) => id.endsWith(`/node_modules/${name}/${file}`));

/**
 * Replaces proto-loader's `loadSync(path, options)` in these modules by generated code. proto-loader would compile and
 * describe all messages in each process. protobufjs's descriptors are evaluated when reflection first needs them.
 */
export const protoFiles = {
  name: 'proto files',
  resolveId: { filter: { id: /\.services\.mjs$/ }, handler: (id) => id },
  load: {
    filter: { id: /\.services\.mjs$/ },
    handler(id) {
      const user = id.slice(0, -generated.length);
      const [, file, proto, options] = loaderAt(user);
      const path = join(user.slice(0, -file.length), proto);
      return servicesModule(new protobuf.Root().loadSync(path, options).resolveAll());
    },
  },
  transform: {
    filter: { code: 'loadSync' },
    handler(code, id) {
      if (loaderAt(id) === undefined) return null;
      const call = /(?:\(0, \w+\.loadSync\)|\w+\.loadSync)\([^,]+,/;
      if (!call.test(code)) throw new Error(`${id} no longer calls loadSync(path, options)`);
      return (
        code
          .replace(
            /^const \w+ = require\("(@grpc\/proto-loader|protobufjs\/ext\/descriptor)"\);$/gm,
            '',
          )
          .replaceAll('descriptor_1.', 'require("protobufjs/ext/descriptor").')
          .replace(call, () => `require(${JSON.stringify(id + generated)}).services(`)
          // An absolute path, because resolving a relative one fails in a working folder that was deleted.
          .replaceAll('__dirname', "'/'")
      );
    },
  },
};

/**
 * Replaces the guardian's path by its code. The code travels in the environment: on the command line it would fill the
 * output of `ps`, and match patterns that are meant for other processes. `herald-init` looks for the last argument.
 */
export const guardianCode = {
  name: 'guardian',
  load: {
    filter: { id: /\/last-will\/guardian-launch\.ts$/ },
    handler: async (id) => `export const guardianLaunch = {
      args: [process.versions.deno ? 'eval' : '--eval', 'eval(process.env.HERALD_GUARDIAN)', 'last-will/guardian.js'],
      env: { HERALD_GUARDIAN: ${JSON.stringify(await asScript(join(dirname(id), 'guardian.ts')))} },
    };`,
  },
};

/** A module and all that it imports, as text for `eval`, which allows neither `import … from` nor top-level `await`. */
async function asScript(input) {
  const bundle = await rolldown({
    input,
    platform: 'node',
    treeshake: { moduleSideEffects: false },
  });
  const { output } = await bundle.generate({ comments: false });
  const code = output[0].code.replace(
    /^import (\{.*\}) from (".*");$/gm,
    (_, names, from) => `const ${names.replaceAll(' as ', ': ')} = await import(${from});`,
  );
  const script = `(async () => {\n'use strict';\n${code.replace(/^export \{\s*\};$/m, '')}})();`;
  new Function(script); // A syntax error fails the build, and not a user's guardian.
  return script;
}
