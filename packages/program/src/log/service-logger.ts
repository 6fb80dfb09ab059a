/** The log of a service: its options and its destination. Commands that answer a question do not load this module. */
import { setGrpcLogger } from '@herald/wire';
import type { Logger } from 'pino';
import { defineOptions, type Command } from '../command.ts';
import { logLevels } from './log-levels.ts';
import type { LogDestination } from './log-sink.ts';
import { createLogger, type LogLevel } from './logger.ts';
import { oneOf } from '../option-schemas.ts';
import { isReadable, logFormats, readableLog, type LogFormat } from './readable-log.ts';

export function withLogOptions(command: Command): Command {
  const logOptions = defineOptions({
    logLevel: {
      flag: '--log-level <level>',
      env: 'HERALD_LOG_LEVEL',
      schema: oneOf(logLevels),
      default: command.service?.level ?? 'info',
      description: `Lowest level to log: ${logLevels.join(', ')}`,
      group: 'Log',
    },
    logFormat: {
      flag: '--log-format <format>',
      env: 'HERALD_LOG_FORMAT',
      schema: oneOf(logFormats),
      default: 'auto',
      description: '"json", "text", or "auto", which uses text on a terminal outside a container',
      group: 'Log',
    },
  });
  return { ...command, options: { ...command.options, ...logOptions } };
}

/** @param options The values of the options that `withLogOptions` adds. */
export function serviceLogger(
  name: string,
  options: Readonly<Record<string, unknown>>,
  to: LogDestination,
): Logger {
  const logger = createLogger({
    name,
    level: options['logLevel'] as LogLevel,
    destination: isReadable(options['logFormat'] as LogFormat, to) ? readableLog(to) : to,
  });
  logGrpc(logger);
  return logger;
}

/**
 * By default grpc-js writes text to standard error, and much of it with `GRPC_TRACE`. A log must contain nothing but
 * JSON.
 */
function logGrpc(logger: Logger): void {
  const note = (text: unknown): void => {
    logger.info({ reason: String(text) }, 'gRPC reports');
  };
  const warn = (text: unknown): void => {
    logger.warn({ reason: String(text) }, 'gRPC reports trouble');
  };
  setGrpcLogger({ error: warn, info: note, debug: note });
}
