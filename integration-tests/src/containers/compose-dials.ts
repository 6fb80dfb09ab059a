/**
 * Loaded with `node --import`: appends each host that the program dials or looks up to the file `$DIALS_FILE`. On Linux
 * a container's address is reachable from the host, so a successful call alone does not show that it was avoided.
 */
import dns from 'node:dns';
import { appendFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';

function record(owner: object, method: string, hostIn: (args: unknown[]) => unknown): void {
  const original = Reflect.get(owner, method) as (...args: unknown[]) => unknown;
  Reflect.set(owner, method, function (this: unknown, ...args: unknown[]): unknown {
    appendFileSync(String(process.env['DIALS_FILE']), `${String(hostIn(args))}\n`);
    return original.apply(this, args);
  });
}

// The arguments are options or a port and a host, and `net.connect` passes them as one array.
record(Socket.prototype, 'connect', (args) => {
  const [first, second] = args.flat() as [{ host?: string }, unknown];
  return first.host ?? second;
});
for (const owner of [dns, dns.promises]) record(owner, 'lookup', ([host]) => host);
syncBuiltinESMExports();
