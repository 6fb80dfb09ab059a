/** Loggers of Herald's processes: NDJSON by pino, with levels as words and times in ISO 8601. */
import { visibleJson } from '@herald/core';
import { pino, type DestinationStream, type Logger } from 'pino';
import { openLogDestination } from './log-sink.ts';
import type { logLevels } from './log-levels.ts';
import { loggableFields } from './loggable.ts';

export type { Logger } from 'pino';

export type LogLevel = (typeof logLevels)[number];

interface LoggerOptions {
  /** The `name` in each line. */
  readonly name: string;
  readonly level: LogLevel;
  /** Default: standard output. */
  readonly destination?: DestinationStream;
}

/**
 * Creates a logger. Its fields may contain bigints (written as text) and errors (with their causes). Values of keys
 * such as `password`, `token` or `privateKey` are hidden.
 */
export function createLogger(options: LoggerOptions): Logger {
  const logger: Logger = pino(
    {
      name: options.name,
      level: options.level,
      base: { pid: process.pid },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }), log: loggableFields },
      // Errors have already been copied into plain objects. Pino's own error serializer would
      // report the type of such a copy as Object.
      serializers: { err: (error: unknown) => error },
      hooks: { streamWrite: visibleJson },
    },
    options.destination ?? openLogDestination(1),
  );
  // Pino passes the fields of a line through our formatter, but not the fields bound to a child
  // logger. So `child` is replaced, and child loggers inherit the replacement.
  const prototype = Object.getPrototypeOf(logger) as {
    child(bindings: object, options?: object): unknown;
  };
  logger.child = function (this: Logger, bindings, childOptions) {
    return prototype.child.call(this, loggableFields(bindings), childOptions);
  } as Logger['child'];
  return logger;
}
