/**
 * A machine that forwards connections like a load balancer or NAT gateway, and that can be told to
 * forget them.
 */
import type { Machine } from './machine.ts';

/**
 * The balancer's nftables rules. Callers and targets are on the same network, and the balancer must
 * not send them ICMP redirects. Each new connection is marked with the current `memory` number.
 * Packets with another mark are dropped, so a new number makes the balancer forget all connections.
 */
const rules = (port: number, targets: readonly string[], memory: number): string => `
flush ruleset
table ip balancer {
  chain arriving {
    type nat hook prerouting priority dstnat;
    tcp dport ${port} dnat to numgen inc mod ${targets.length} map { ${targets
      .map((target, index) => `${index} : ${target.replace(':', ' . ')}`)
      .join(', ')} }
  }
  chain leaving {
    type nat hook postrouting priority srcnat;
    masquerade
  }
  chain passing {
    type filter hook forward priority filter;
    ct state new ct mark set ${memory}
    ct mark != ${memory} drop
  }
}`;

const prepareScript = `
for file in /proc/sys/net/ipv4/conf/*/send_redirects; do echo 0 >$file; done
echo 1 >/proc/sys/net/ipv4/ip_forward`;

export class Balancer {
  readonly machine: Machine;
  /** Where callers reach it, as `host:port`. */
  readonly address: string;
  readonly #rules: (memory: number) => string;
  #memory = 0;

  constructor(machine: Machine, port: number, targets: readonly string[]) {
    this.machine = machine;
    this.address = `${machine.address}:${port}`;
    this.#rules = (memory) => rules(port, targets, memory);
  }

  /** Makes existing connections go silent, without notifying either end. New ones are forwarded. */
  async forgetFlows(): Promise<void> {
    const script = `${prepareScript}\nnft "$0"`;
    await this.machine.run('sh', '-c', script, this.#rules(++this.#memory));
  }
}
