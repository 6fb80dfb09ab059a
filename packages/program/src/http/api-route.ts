/**
 * A route with its description. Zod checks its requests, because Fastify would silently drop unknown fields.
 *
 * Rule P9.5: `GET /openapi.json` describes every route, by the same schemas that check the requests.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { problemContentType, problemSchema, sendProblem } from './problem.ts';

/** Where routes are added. `OperationsServerOptions.register` receives it. */
export type HttpRoutes = FastifyInstance;
export type HttpReply = FastifyReply;

/** One answer of a route. Problems need no schema, because they all have the same form. */
interface DescribedAnswer {
  readonly description: string;
  /** `null` if there is no body. */
  readonly schema?: z.ZodType | null;
  /** Default: `application/json`. */
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface ApiRoute<Params extends z.ZodObject, Query extends z.ZodObject, Body extends z.ZodType> {
  /** As fastify writes it: `/v1/elections/:election/leader`. */
  readonly path: string;
  readonly summary: string;
  /** Both default to `noParameters`. */
  readonly params?: Params;
  readonly query?: Query;
  /** The meaning of each optional header of the request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The request's JSON. A route with a body takes POST instead of GET. */
  readonly body?: Body;
  readonly answers: Readonly<Record<number, DescribedAnswer>>;
  readonly handle: (
    asked: {
      readonly params: z.output<Params>;
      readonly query: z.output<Query>;
      readonly body: z.output<Body>;
    },
    reply: FastifyReply,
    request: FastifyRequest,
  ) => FastifyReply | Promise<FastifyReply>;
}

/** For routes without parameters. Unknown parameters, which some probes send, are ignored. */
export const noParameters = z.object({});

/**
 * Adds a GET route, and HEAD with it, or a POST route. Answers 400 if a request does not match the schemas, and 405
 * if it uses another method.
 */
export function addApiRoute<
  Params extends z.ZodObject,
  Query extends z.ZodObject,
  Body extends z.ZodType = z.ZodUndefined,
>(routes: FastifyInstance, route: ApiRoute<Params, Query, Body>): void {
  routes.route({
    method: route.body === undefined ? 'GET' : 'POST',
    url: route.path,
    schema: {
      summary: route.summary,
      ...describedInput('params', route.params ?? noParameters),
      ...describedInput('querystring', route.query ?? noParameters),
      ...(route.headers && { headers: { type: 'object', properties: described(route.headers) } }),
      ...(route.body && { body: jsonSchema(route.body, 'input') }),
      response: Object.fromEntries(
        Object.entries(route.answers).map(([status, answer]) => [status, responseOf(answer)]),
      ),
    },
    handler: (request, reply) => {
      const params = (route.params ?? noParameters).safeParse(request.params);
      if (!params.success) return refuse(reply, params.error);
      const query = (route.query ?? noParameters).safeParse(request.query);
      if (!query.success) return refuse(reply, query.error);
      const body = (route.body ?? z.undefined()).safeParse(request.body);
      if (!body.success) return refuse(reply, body.error);
      const asked = { params: params.data, query: query.data, body: body.data };
      return route.handle(asked as Parameters<typeof route.handle>[0], reply, request);
    },
  });
  refuseOtherMethods(routes, route.path, route.body === undefined ? undefined : ['POST']);
}

export function refuseOtherMethods(
  routes: FastifyInstance,
  path: string,
  allowed: readonly string[] = ['GET', 'HEAD'],
): void {
  const refuseMethod = (request: FastifyRequest, reply: FastifyReply): void => {
    const detail = `${request.method} is not possible here, only ${allowed.join(' and ')}`;
    sendProblem(reply.header('allow', allowed.join(', ')), 405, undefined, detail);
  };
  routes.route({
    method: routes.supportedMethods.filter((method) => !allowed.includes(method)),
    url: path,
    schema: { hide: true },
    // Refuse the method before the body is read, because reading the body could fail with another
    // error.
    onRequest: refuseMethod,
    handler: refuseMethod,
  });
}

export const invalidRequest: Readonly<Record<number, DescribedAnswer>> = {
  400: { description: 'A name or parameter breaks a rule', contentType: problemContentType },
};

function refuse(reply: FastifyReply, error: z.ZodError): FastifyReply {
  const detail = error.issues
    .map(({ path, message }) => (path.length === 0 ? message : `${path.join('.')}: ${message}`))
    .join('; ');
  return sendProblem(reply, 400, 'invalid-request', detail);
}

function describedInput(
  part: 'params' | 'querystring',
  schema: z.ZodObject,
): Record<string, unknown> {
  return Object.keys(schema.shape).length === 0 ? {} : { [part]: jsonSchema(schema, 'input') };
}

function responseOf(answer: DescribedAnswer): Record<string, unknown> {
  const { description, schema = problemSchema, headers = {} } = answer;
  const { contentType = answer.schema === undefined ? problemContentType : 'application/json' } =
    answer;
  return {
    description,
    headers: described(headers),
    ...(schema === null
      ? { type: 'null' }
      : { content: { [contentType]: { schema: jsonSchema(schema, 'output') } } }),
  };
}

function described(headers: Readonly<Record<string, string>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, description]) => [name, { type: 'string', description }]),
  );
}

/**
 * OpenAPI 3.1 accepts JSON Schema unchanged, except that `$schema`, which names the dialect, has to
 * be removed from each schema.
 */
function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): Record<string, unknown> {
  const { $schema, ...rest } = z.toJSONSchema(schema, { io });
  return rest;
}
