/**
 * The HTTP routes behind the buttons of a lab's page. A caller needs the token that the lab
 * printed. Other websites are refused, even if their name resolves to this machine.
 */
import { timingSafeEqual } from 'node:crypto';
import { addApiRoute, invalidRequest, sendProblem, type HttpRoutes } from '@herald/program/http';
import { TestbedError } from '@herald/testbed';
import { z } from 'zod';
import { actionNames, conditions, type Controls } from './controls.ts';

const tokenHeader = 'x-herald-token';
/**
 * Only these host names are accepted, because the owner of any other name could make that name
 * resolve to this machine.
 */
const ownHosts = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;

const orderSchema = z.strictObject({
  action: z.enum(actionNames),
  target: z.string().optional(),
});

const targetSchema = z.object({
  id: z.string(),
  role: z.enum(['elector', 'process']),
  name: z.string().describe('For people'),
  members: z.array(z.string()).optional().describe('The nodes of a process'),
  state: z.enum(conditions),
  refusals: z
    .partialRecord(z.enum(actionNames), z.string())
    .describe('What cannot be done to it now, and why'),
});

export type AskedControls = Pick<Controls, 'act' | 'targets'>;

interface LabRoutesOptions {
  readonly token: string;
  /** Returns undefined while the buttons are disabled. */
  readonly controls: () => AskedControls | undefined;
}

/**
 * Refuses requests whose Host header is not a loopback name. Applies to all routes that are added
 * afterwards.
 */
export function refuseOtherHosts(routes: HttpRoutes): void {
  routes.addHook('onRequest', async ({ headers: { host = '' } }, reply) => {
    if (ownHosts.test(host)) return;
    await sendProblem(
      reply,
      421,
      undefined,
      `the host "${host}" is not served here; use the address that was printed`,
    );
  });
}

/** Adds the `/lab/…` routes. Use a separate scope, because every route in it needs the token. */
export function addLabRoutes(routes: HttpRoutes, { token, controls }: LabRoutesOptions): void {
  routes.addHook('onRequest', async ({ headers }, reply) => {
    const { host = '', origin } = headers;
    const isOther = origin !== undefined && origin !== `http://${host}`;
    if (!isOther && isSame(headers[tokenHeader], token)) return;
    const detail = isOther
      ? `${origin} may not ask this`
      : `${tokenHeader} must have the token that was printed`;
    await sendProblem(reply, 403, undefined, detail);
  });
  addApiRoute(routes, {
    path: '/lab/targets',
    summary: 'What the buttons of the lab can act on',
    answers: {
      200: {
        description: 'Empty while the demonstration runs',
        schema: z.array(targetSchema),
      },
      403: { description: 'Not without the token' },
    },
    handle: (_asked, reply) =>
      reply.header('cache-control', 'no-store').send(controls()?.targets() ?? []),
  });
  addApiRoute(routes, {
    path: '/lab/actions',
    summary: 'Kills, stops or cuts off a process of the lab, or undoes that',
    body: orderSchema,
    answers: {
      200: { description: 'Done', schema: z.object({ text: z.string().describe('For people') }) },
      ...invalidRequest,
      403: { description: 'Not without the token' },
      409: { description: 'That is not possible now' },
    },
    handle: async ({ body: { action, target } }, reply) => {
      const enabled = controls();
      if (enabled === undefined) {
        const detail = 'the demonstration still runs; the buttons work when it has ended';
        return sendProblem(reply, 409, undefined, detail);
      }
      const done = await enabled.act(action, target).catch((error: unknown) => {
        if (error instanceof TestbedError) return error;
        throw error;
      });
      if (done instanceof TestbedError) return sendProblem(reply, 409, undefined, done.message);
      return reply.send({ text: done });
    },
  });
}

function isSame(given: string | string[] | undefined, token: string): boolean {
  if (typeof given !== 'string') return false;
  const [a, b] = [Buffer.from(given), Buffer.from(token)];
  return a.length === b.length && timingSafeEqual(a, b);
}
