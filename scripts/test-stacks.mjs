/**
 * Points the stack traces of failed tests at the source. With `--enable-source-maps`, each process would read the maps of
 * all its modules, even if nothing fails.
 */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';

export async function* withSourceStacks(events) {
  for await (const event of events) {
    if (event.type === 'test:fail') pointAtSource(event.data);
    yield event;
  }
}

function pointAtSource(test) {
  if (test.file) Object.assign(test, originOf(pathToFileURL(test.file), test.line, test.column));
  const errors = new Set([test.details.error]);
  for (const error of errors) {
    if (typeof error?.stack !== 'string') continue;
    const value = error.stack.replace(/(file:\/\/\S+?\.js):(\d+):(\d+)/g, (text, ...place) => {
      const origin = originOf(...place);
      return origin ? `${origin.file}:${origin.line}:${origin.column}` : text;
    });
    // Node 24 reports a stack as read-only.
    Reflect.defineProperty(error, 'stack', { value });
    errors.add(error.cause);
  }
}

function originOf(url, line, column) {
  const path = new URL(`${url}.map`);
  if (!existsSync(path)) return undefined;
  const map = new SourceMap(JSON.parse(readFileSync(path, 'utf8')));
  const { fileName, lineNumber, columnNumber } = map.findOrigin(Number(line), Number(column));
  if (fileName === undefined) return undefined;
  return { file: fileURLToPath(new URL(fileName, url)), line: lineNumber, column: columnNumber };
}
