/**
 * The page of a lab. It is served by a separate member in the lab's own process, so that it
 * survives whatever the user breaks.
 */
import { randomBytes } from 'node:crypto';
import {
  addNodeRoutes,
  createAskElector,
  createGossipNode,
  type LabStep,
} from '@herald/gossip-node';
import { startOperationsServer } from '@herald/program/http';
import type { Logger } from '@herald/program/log';
import type { MemberPlace } from '../lab.ts';
import { labNames } from '../names.ts';
import { nodeOptions, readKeys } from '../security.ts';
import { addLabRoutes, refuseOtherHosts, type AskedControls } from './lab-routes.ts';

export class LabPage {
  readonly #token = randomBytes(16).toString('base64url');
  #controls: AskedControls | undefined;
  #step: ReturnType<LabStep> = {
    headline: 'The lab is starting.',
    note: 'It starts etcd, the nodes and the electors. A short demonstration follows.',
  };
  #origin = '';
  #memberAddress = '';

  /** The URL includes the token, which the page removes from the address bar. */
  get url(): string {
    return `${this.#origin}/#token=${this.#token}`;
  }

  get memberAddress(): string {
    return this.#memberAddress;
  }

  /** Shows a step of the demonstration in place of the verdict. */
  announce(step: string): void {
    this.#step = { headline: `Step ${step}`, note: 'The demonstration is running.' };
  }

  /** Ends the demonstration, and hands the lab to the user. */
  enable(controls: AskedControls): void {
    this.#controls = controls;
    this.#step = undefined;
  }

  async start({ keys: folder, seeds }: MemberPlace, logger: Logger): Promise<AsyncDisposable> {
    const keys = readKeys(folder, 'node');
    const node = await createGossipNode({ ...nodeOptions('lab', seeds, keys), logger });
    const server = await startOperationsServer({
      listen: { host: labNames.host, port: 0 },
      logger,
      title: 'Herald lab',
      register: async (routes) => {
        refuseOtherHosts(routes);
        addNodeRoutes(routes, node.member, {
          labStep: () => this.#step,
          askElector: createAskElector(keys?.tls),
        });
        await routes.register((scope, _options, done) => {
          addLabRoutes(scope, { token: this.#token, controls: () => this.#controls });
          done();
        });
      },
    });
    this.#origin = server.url;
    this.#memberAddress = node.member.address;
    return {
      [Symbol.asyncDispose]: async () => {
        await server.close();
        await node.close();
      },
    };
  }
}
