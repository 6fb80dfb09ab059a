/**
 * Puts a machine at a distance by delaying the packets that it sends, handshakes included. A TCP proxy would accept
 * connections for a closed port, and many kernels lack netem. The relay is in Python, because Node has no `ioctl`.
 */
import { startProgram, type Machine, type Program } from '@herald/testbed';

/** Reads packets from the interface `distance`, and writes them back later. The kernel then forwards them. */
const relay = `
import collections, fcntl, os, select, struct, sys, time
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
tun = os.open('/dev/net/tun', os.O_RDWR)
fcntl.ioctl(tun, TUNSETIFF, struct.pack('16sH22x', b'distance', IFF_TUN | IFF_NO_PI))
settings = {'ip_forward': 1, 'conf/all/accept_local': 1}
settings.update({f'conf/{name}/rp_filter': 0 for name in ('all', 'eth0', 'distance')})
for name, value in settings.items():
    with open('/proc/sys/net/ipv4/' + name, 'w') as file:
        file.write(str(value))
print('ready', flush=True)
delay, held = int(sys.argv[1]) / 1000, collections.deque()
while True:
    wait = max(0, held[0][0] - time.monotonic()) if held else None
    if select.select([tun], [], [], wait)[0]:
        held.append((time.monotonic() + delay, os.read(tun, 65536)))
    while held and held[0][0] <= time.monotonic():
        os.write(tun, held.popleft()[1])
`;
const table = '100';

/** The machine is cut off when the returned program ends. */
export async function addRoundTrip(machine: Machine, roundTripMs: number): Promise<Program> {
  const program = startProgram(['python3', '-c', relay, String(roundTripMs)], {
    name: 'relay',
    on: machine,
  });
  await program.logged('ready');
  await machine.ip('link', 'set', 'distance', 'up');
  await machine.ip(
    'route',
    'add',
    'default',
    'dev',
    'distance',
    'src',
    machine.address,
    'table',
    table,
  );
  await machine.ip('rule', 'add', 'iif', 'lo', 'lookup', table);
  return program;
}
