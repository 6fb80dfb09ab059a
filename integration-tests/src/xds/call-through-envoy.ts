/**
 * A process: Envoy with one cluster that follows a leader, and a plain gRPC client that calls through it all the time
 * and prints what failed. Its argument is Envoy's binary.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Client, credentials } from '@grpc/grpc-js';
import { takeFreePorts } from '@herald/testbed';
import { askPath } from './stock-clients.ts';

const type = (name: string): object => ({
  '@type': `type.googleapis.com/envoy.extensions.${name}`,
});
const at = (port: number): object => ({
  address: { socket_address: { address: '127.0.0.1', port_value: port } },
});

/** Envoy's configuration. docs/PROXIES.md shows the part that a user writes. */
function configOf(heraldPort: number, ownPort: number): object {
  const http2 = {
    'envoy.extensions.upstreams.http.v3.HttpProtocolOptions': {
      ...type('upstreams.http.v3.HttpProtocolOptions'),
      explicit_http_config: { http2_protocol_options: {} },
    },
  };
  const routes = [{ match: { prefix: '/' }, route: { cluster: 'payments' } }];
  const manager = {
    ...type('filters.network.http_connection_manager.v3.HttpConnectionManager'),
    stat_prefix: 'leader',
    route_config: { virtual_hosts: [{ name: 'all', domains: ['*'], routes }] },
    http_filters: [{ name: 'router', typed_config: type('filters.http.router.v3.Router') }],
  };
  const herald = { lb_endpoints: [{ endpoint: at(heraldPort) }] };
  return {
    node: { id: 'test', cluster: 'test' },
    dynamic_resources: {
      ads_config: {
        api_type: 'GRPC',
        transport_api_version: 'V3',
        grpc_services: [{ envoy_grpc: { cluster_name: 'herald' } }],
      },
    },
    static_resources: {
      listeners: [
        { ...at(ownPort), filter_chains: [{ filters: [{ name: 'http', typed_config: manager }] }] },
      ],
      clusters: [
        {
          name: 'herald',
          typed_extension_protocol_options: http2,
          load_assignment: { cluster_name: 'herald', endpoints: [herald] },
        },
        {
          name: 'payments',
          type: 'EDS',
          typed_extension_protocol_options: http2,
          eds_cluster_config: { eds_config: { ads: {}, resource_api_version: 'V3' } },
        },
      ],
    },
  };
}

const bootstrap = JSON.parse(readFileSync(String(process.env['GRPC_XDS_BOOTSTRAP']), 'utf8')) as {
  readonly xds_servers: readonly [{ readonly server_uri: string }];
};
const heraldPort = Number(bootstrap.xds_servers[0].server_uri.split(':')[1]);
const [ownPort = 0] = await takeFreePorts(1);
const config = JSON.stringify(configOf(heraldPort, ownPort));
const flags = ['--config-yaml', config, '--log-level', 'error', '--use-dynamic-base-id'];
const envoy = spawn(String(process.argv[2]), flags, { stdio: 'inherit' });
process.once('SIGTERM', () => envoy.kill());
envoy.once('exit', () => process.exit());

const client = new Client(`127.0.0.1:${ownPort}`, credentials.createInsecure());
const same = (bytes: Buffer): Buffer => bytes;
const ask = (): void => {
  const deadline = performance.timeOrigin + performance.now() + 10_000;
  client.makeUnaryRequest(askPath, same, same, Buffer.alloc(0), { deadline }, (error) => {
    if (error !== null) console.log(error.message);
    setTimeout(ask, 1);
  });
};
// Until Envoy listens.
client.waitForReady(Infinity, ask);
