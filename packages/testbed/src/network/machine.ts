/** A machine in a test's own network: a namespace with one interface to the others. */
import { run } from '../program/run.ts';

export class Machine {
  readonly name: string;
  /** The name of the interface that connects this machine to the bridge. */
  readonly port: string;
  /** The command prefix that enters this machine, for `startProgram(words, { on: machine })`. */
  readonly enter: readonly string[];
  #address = '';

  constructor(name: string, port: string) {
    this.name = name;
    this.port = port;
    this.enter = ['ip', 'netns', 'exec', name];
  }

  get address(): string {
    return this.#address;
  }

  /** Gives the machine another address. Its name still resolves to the old address. */
  async move(address: string): Promise<void> {
    const place = address.includes(':') ? [`${address}/64`, 'nodad'] : [`${address}/24`];
    await this.ip('addr', 'flush', 'dev', 'eth0', 'scope', 'global');
    await this.ip('addr', 'add', ...place, 'dev', 'eth0');
    this.#address = address;
  }

  /**
   * Silently drops the packets that this machine sends, like a firewall. Needs `nft`.
   *
   * @param match In the syntax of nftables, such as `tcp dport 7400`. Default: all packets.
   */
  async dropOutgoing(match = ''): Promise<void> {
    const chain = `chain leaving { type filter hook output priority filter; ${match} drop; }`;
    await this.run('nft', `table inet firewall { ${chain}; }`);
  }

  /** Runs a program on this machine, and resolves with its output. */
  run(...words: readonly string[]): Promise<string> {
    const [command = '', ...args] = [...this.enter, ...words];
    return run({}, command, ...args);
  }

  ip(...words: readonly string[]): Promise<string> {
    return ip('-netns', this.name, ...words);
  }
}

export function ip(...words: readonly string[]): Promise<string> {
  return run({}, 'ip', ...words);
}
