/**
 * Points the stack traces of failed tests at the source. With `--enable-source-maps`, each process would read the maps of
 * all its modules, even if nothing fails.
 */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

export async function* withSourceStacks(events) {
  for await (const event of events) {
    const errors = new Set(event.type === 'test:fail' ? [event.data.details.error] : []);
    for (const error of errors) {
      if (typeof error?.stack !== 'string') continue;
      error.stack = error.stack.replace(/(file:\/\/\S+?\.js):(\d+):(\d+)/g, inSource);
      errors.add(error.cause);
    }
    yield event;
  }
}

function inSource(place, url, line, column) {
  const path = new URL(`${url}.map`);
  if (!existsSync(path)) return place;
  const map = new SourceMap(JSON.parse(readFileSync(path, 'utf8')));
  const { fileName, lineNumber, columnNumber } = map.findOrigin(Number(line), Number(column));
  if (fileName === undefined) return place;
  return `${fileURLToPath(new URL(fileName, url))}:${lineNumber}:${columnNumber}`;
}
