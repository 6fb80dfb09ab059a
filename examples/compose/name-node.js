// Loaded before `herald node`, to call the node in the container PROJECT-node-3 "node-3". Compose gives a scaled
// container only a random host name, but Docker's DNS knows the container's name.
import { Resolver } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';

try {
  const { address } = Object.values(networkInterfaces())
    .flat()
    .find(({ family, internal }) => family === 'IPv4' && !internal);
  // `reverse()` would find the random name in /etc/hosts.
  const query = `${address.split('.').reverse().join('.')}.in-addr.arpa`;
  const [container] = await new Resolver({ timeout: 2_000, tries: 2 }).resolvePtr(query);
  const number = /[-_]node[-_](\d+)(\.|$)/.exec(container)?.[1];
  if (number !== undefined) process.env.HERALD_ID ??= `node-${number}`;
} catch (error) {
  console.error(`this node is named after its host, because the lookup failed: ${error.message}`);
}
