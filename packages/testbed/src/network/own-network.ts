/**
 * A network of machines for one test file. Their addresses and names can change, they can be cut
 * off silently, and they can have IPv6 only. It is made of Linux network namespaces, and has no
 * route to the outside.
 *
 * The test itself runs inside, so that it reaches all machines and they reach the servers that it
 * starts. This needs root or unprivileged user namespaces, the program `ip`, and `nft` for a
 * balancer.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { TestbedError } from '../testbed-error.ts';
import { Balancer } from './balancer.ts';
import { ip, Machine } from './machine.ts';

/** Two bridges: the test is on the first, and so are all machines that are not cut off. */
const [bridge, farBridge] = ['testbed', 'testbed-far'];
const networks = { 4: '10.77.0.', 6: 'fd77::' } as const;
const hostsFile = '/run/testbed-hosts';
/**
 * The hosts file is padded to this size, so that one write replaces all of it, and a reader never
 * sees a mix of old and new lines.
 */
const hostsFileBytes = 4_096;

/**
 * Sets up an empty network, then executes the given program. Names are looked up in our own hosts
 * file, and then in a DNS that does not answer. The mounts are private, and end with the last
 * process inside.
 *
 * The bridge gets a fixed MAC address. Otherwise it takes the lowest one of its ports, so a new
 * machine can cut the others off from the test until their ARP entries expire.
 */
const enterScript = `
set -e
hosts=$(readlink -m /etc/hosts) dns=$(readlink -m /etc/resolv.conf)
mount -t tmpfs testbed /run
mkdir -p "$(dirname "$dns")"
[ -e "$dns" ] || : >"$dns"
: >${hostsFile}
echo nameserver 127.0.0.1 >/run/testbed-dns
mount --bind ${hostsFile} "$hosts"
mount --bind /run/testbed-dns "$dns"
ip link set lo up
for name in ${bridge} ${farBridge}; do
  ip link add $name type bridge
  ip link set $name up
done
ip link set ${bridge} address 02:77:00:00:00:01
ip addr add ${networks[4]}1/24 dev ${bridge}
ip addr add ${networks[6]}1/64 dev ${bridge} nodad
exec setpriv --pdeathsig TERM "$@"`;

/**
 * Must be called first. It restarts this program inside a new network, and exits with that copy's
 * exit code. It returns only in the copy.
 */
export function ownNetwork(): OwnNetwork {
  if (!isInside()) {
    const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    process.exit(runInside(program));
  }
  const network = new OwnNetwork();
  network.name('localhost', '127.0.0.1', '::1');
  return network;
}

function isInside(): boolean {
  if (process.platform !== 'linux') {
    throw new TestbedError('unavailable', 'a test network is available only on Linux');
  }
  return readFileSync('/proc/self/net/dev', 'utf8').includes(`${farBridge}:`);
}

/** Runs the program inside a new network, and returns its exit code. */
function runInside(program: readonly string[]): number {
  const user = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'];
  const words = [...user, '--net', '--mount', 'sh', '-c', enterScript, 'sh', ...program];
  const { error, status } = spawnSync('unshare', words, { stdio: 'inherit' });
  if (error) throw new TestbedError('unavailable', 'cannot run unshare', { cause: error });
  return status ?? 1;
}

type Names = ReadonlyMap<string, readonly string[]>;

export class OwnNetwork {
  /** The address at which the machines reach the test. */
  readonly address = `${networks[4]}1`;
  readonly address6 = `${networks[6]}1`;
  readonly #names = new Map<string, readonly string[]>();
  readonly #machines: Machine[] = [];
  /** Each hosts file, and the names that mean something else in it. */
  readonly #hostsFiles = new Map<string, Names>([[hostsFile, new Map()]]);

  /**
   * Adds a machine that can be looked up by its name.
   *
   * @param family The family of its only address. An IPv6 machine does not even have 127.0.0.1.
   */
  async machine(name: string, family: 4 | 6 = 4): Promise<Machine> {
    const number = this.#machines.length + 2;
    const machine = new Machine(name, `testbed-${number}`);
    this.#machines.push(machine);
    await ip('netns', 'add', name);
    await ip('link', 'add', machine.port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
    await ip('link', 'set', machine.port, 'master', bridge, 'up');
    await machine.ip('link', 'set', 'lo', 'up');
    if (family === 6) await machine.ip('addr', 'del', '127.0.0.1/8', 'dev', 'lo');
    await machine.ip('link', 'set', 'eth0', 'up');
    await machine.move(`${networks[family]}${number}`);
    this.name(name, machine.address);
    return machine;
  }

  /** Sets the addresses of a name. Without any, its look-up fails. */
  name(name: string, ...addresses: readonly string[]): void {
    this.#names.set(name, addresses);
    for (const [file, own] of this.#hostsFiles) this.#writeNames(file, own);
  }

  /** Keeps a further hosts file up to date, in which the names in `own` take precedence. */
  addHostsFile(file: string, own: Names): void {
    writeFileSync(file, '');
    this.#hostsFiles.set(file, own);
    this.#writeNames(file, own);
  }

  /** Lets the test reach a further range of addresses, such as `10.0.0.0/8`. */
  async addRoute(range: string): Promise<void> {
    await ip('route', 'add', range, 'dev', bridge);
  }

  /**
   * Silently cuts these machines off, so that they reach only each other. All other machines stay
   * connected.
   */
  async cutOff(...machines: readonly Machine[]): Promise<void> {
    for (const machine of this.#machines) {
      const side = machines.includes(machine) ? farBridge : bridge;
      await ip('link', 'set', machine.port, 'master', side);
    }
  }

  /**
   * Adds a machine that forwards connections on `port` to the IPv4 `host:port` targets in turn. The
   * targets see its address instead of the caller's.
   */
  async balancer(name: string, port: number, targets: readonly string[]): Promise<Balancer> {
    if (spawnSync('nft', ['--version']).error) {
      throw new TestbedError('unavailable', 'a balancer needs nft: apt-get install nftables');
    }
    const balancer = new Balancer(await this.machine(name), port, targets);
    await balancer.forgetFlows();
    return balancer;
  }

  #writeNames(file: string, own: Names): void {
    const names = new Map([...this.#names, ...own]);
    const lines = [...names].flatMap(([name, all]) => all.map((to) => `${to} ${name}\n`));
    writeFileSync(file, lines.join('').padEnd(hostsFileBytes, '\n'), { flag: 'r+' });
  }
}
