/** A stock gRPC client that finds the leader by xDS. Herald does not depend on its package, so npm fetches it. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Grpc from '@grpc/grpc-js';
import { runProgram, TestbedError } from '@herald/testbed';
import { payByGrpc, type Front } from '../fronts.ts';
import { grpcElection, type Stage } from './stage.ts';

const packages = ['@grpc/grpc-js-xds@1.14.1', '@grpc/grpc-js@1.14'];

export async function xdsClient({ folder, xds }: Stage): Promise<Front> {
  const prefix = join(folder, 'xds');
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--prefix', prefix];
  const { exit, stderr } = await runProgram(['npm', 'install', ...flags, ...packages]);
  if (exit !== 0) throw new TestbedError('unavailable', `npm install: ${stderr}`);
  process.env['GRPC_XDS_BOOTSTRAP_CONFIG'] = JSON.stringify({
    xds_servers: [{ server_uri: xds, channel_creds: [{ type: 'insecure' }] }],
    node: { id: 'bench', locality: {} },
  });
  const load = createRequire(join(prefix, 'package.json'));
  const { Client, credentials, Metadata } = load('@grpc/grpc-js') as typeof Grpc;
  (load('@grpc/grpc-js-xds') as { register: () => void }).register();
  const stub = new Client(`xds:///${grpcElection}`, credentials.createInsecure());
  return {
    pay: (id) => payByGrpc(stub, id, new Metadata({ waitForReady: true })),
    close: () => stub.close(),
  };
}
