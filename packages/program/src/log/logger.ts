/** Loggers of Herald's processes: NDJSON by pino, with levels as words and times in ISO 8601. */
import { visibleJson } from '@herald/core';
import { pino } from 'pino';
import type { DestinationStream, Logger } from 'pino';
import { openLogDestination } from './log-sink.ts';
import type { logLevels } from './log-levels.ts';
import { loggableFields } from './loggable.ts';

export type { Logger } from 'pino';

export type LogLevel = (typeof logLevels)[number];

export interface LoggerOptions {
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
      // Fields have been copied. Pino's own serializer of errors would change the type of a copy to Object.
      serializers: { err: (error: unknown) => error },
      hooks: { streamWrite: visibleJson },
    },
    options.destination ?? openLogDestination(1),
  );
  // Pino formats the fields of a line, but not the bindings of a child. Children inherit this method.
  const prototype = Object.getPrototypeOf(logger) as {
    child(bindings: object, options?: object): unknown;
  };
  logger.child = function (this: Logger, bindings, childOptions) {
    return prototype.child.call(this, loggableFields(bindings), childOptions);
  } as Logger['child'];
  return logger;
}
