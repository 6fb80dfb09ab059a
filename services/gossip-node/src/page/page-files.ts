/**
 * The files of the page, which the build writes beside this module. Their headers restrict the page to scripts and
 * requests of its own origin.
 */
import { readdir, readFile } from 'node:fs/promises';
import { addApiRoute, sendProblem, type HttpReply, type HttpRoutes } from '@herald/program/http';
import { z } from 'zod';

const folder = new URL('../../generated/page/', import.meta.url);
const index = 'index.html';

const contentTypes: Readonly<Record<string, string>> = {
  css: 'text/css; charset=utf-8',
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
  woff2: 'font/woff2',
};

const headers = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  vary: 'accept-encoding',
};

/**
 * The encodings, in order of preference. The build writes a compressed file only if it is smaller
 * than the original.
 */
const encodings = [
  { name: 'br', ending: '.br' },
  { name: 'gzip', ending: '.gz' },
] as const;

const notBuilt =
  'Herald is running, but its web UI was not built. In a clone of the repository, run: npm run build\n' +
  'Everything else works: see /openapi.json\n';

/** Adds `/` and `/assets/…`. Files are read once, at the first request. */
export function addPageFiles(routes: HttpRoutes, from: URL = folder): void {
  let files: Promise<Files> | undefined;
  const read = (): Promise<Files> =>
    (files ??= readFiles(from).catch((error: unknown) => {
      // The failure may be temporary, such as a lack of file descriptors, so the next request reads
      // the files again.
      files = undefined;
      throw error;
    }));
  addApiRoute(routes, {
    path: '/',
    summary: 'The web UI: who leads, who knows, how the update travelled',
    answers: {
      200: { description: 'For browsers', schema: z.string(), contentType: 'text/html' },
      404: { description: 'It was not built', schema: z.string(), contentType: 'text/plain' },
    },
    handle: async (_asked, reply, request) => {
      const files = await read();
      reply.header('cache-control', 'no-cache');
      if (files.has(index)) return send(reply, files, index, request.headers['accept-encoding']);
      return reply.code(404).type('text/plain; charset=utf-8').send(notBuilt);
    },
  });
  addApiRoute(routes, {
    path: '/assets/:name',
    summary: 'Scripts, styles and images of the web UI; the name of each has its hash',
    params: z.object({ name: z.string() }),
    answers: {
      200: { description: 'For ever the same', schema: z.string(), contentType: '*/*' },
      404: { description: 'There is no such file' },
    },
    handle: async ({ params: { name } }, reply, request) => {
      const files = await read();
      const path = `assets/${name}`;
      if (!files.has(path)) return sendProblem(reply, 404, undefined, `there is no ${path}`);
      reply.header('cache-control', 'public, max-age=31536000, immutable');
      return send(reply, files, path, request.headers['accept-encoding']);
    },
  });
}

/** File contents by path, with `/` as separator. */
type Files = ReadonlyMap<string, Buffer>;

async function readFiles(from: URL): Promise<Files> {
  const paths = await readdir(from, { recursive: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  });
  const names = paths
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => /\.\w+$/.test(path));
  return new Map(
    await Promise.all(
      names.map(async (name) => [name, await readFile(new URL(name, from))] as const),
    ),
  );
}

function send(
  reply: HttpReply,
  files: Files,
  path: string,
  acceptEncoding: string | undefined,
): HttpReply {
  const encoding = encodings.find(
    ({ name, ending }) => files.has(path + ending) && accepts(acceptEncoding, name),
  );
  if (encoding !== undefined) reply.header('content-encoding', encoding.name);
  return reply
    .headers(headers)
    .type(contentTypes[path.slice(path.lastIndexOf('.') + 1)] ?? 'application/octet-stream')
    .send(files.get(path + (encoding?.ending ?? '')));
}

function accepts(acceptEncoding = '', name: string): boolean {
  return acceptEncoding.split(',').some((part) => {
    const [coding, weight = ''] = part.split(';').map((each) => each.trim());
    return coding === name && !/^q=0(\.0*)?$/.test(weight);
  });
}
