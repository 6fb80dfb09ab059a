import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { createElector } from 'herald';
import winston from 'winston';
import { fromWinston } from './winston-adapter.mjs';

const warnings = [];
process.on('warning', ({ message }) => warnings.push(message));

async function logOf(adapt) {
  const stream = new PassThrough();
  const logger = winston.createLogger({ transports: [new winston.transports.Stream({ stream })] });
  const options = { etcd: process.env.ETCD, insecure: true, listen: '127.0.0.1:0' };
  const elector = await createElector({ ...options, elections: ['logs'], logger: adapt(logger) });
  await elector.election('logs').leadership().next();
  await elector.close();
  return String(stream.read(stream.readableLength));
}

assert.match(await logOf(fromWinston), /"election":"logs".*"message":"leadership started"/);
assert.deepEqual(warnings, []);
await logOf((logger) => logger);
assert.equal(warnings.length, 1);
assert.match(warnings[0], /"A winston logger" in docs\/reference\/elector-library\.md/);

// The look for winston must not hide the error for an option that is no logger.
const wrong = { elections: ['logs'], insecure: true, logger: true };
await assert.rejects(createElector(wrong), { code: 'INVALID_ARGUMENT' });
