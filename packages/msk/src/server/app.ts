// The HTTP routing of the API. One endpoint serves both MSK's REST routes and Application Auto
// Scaling. Requests for the latter go to `POST /`, with the operation named in a header.

import { Buffer } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import type { HttpBindings } from '@hono/node-server'
import type { Clock } from '@klamm/base/env'
import { jsonIn } from '@klamm/base/node'
import type { AccessKeys } from '@klamm/node/iam'
import { type Context, Hono } from 'hono'
import { autoScalingHandlers } from '../api/auto-scaling.ts'
import { routes } from '../api/index.ts'
import type { Handler, Services } from '../api/route.ts'
import { ApiError, badRequest, quoted } from '../errors.ts'
import { maxBodyBytes } from '../limits.ts'
import { newUuid, regionOf } from '../model/arns.ts'
import { checkAccess } from './access.ts'
import { otherServiceResponse } from './other-services.ts'

export interface AppOptions {
  readonly services: Services
  readonly keys: AccessKeys | undefined
  readonly clock: Clock
}

type Env = { Bindings: HttpBindings }

interface Protocol {
  /** The service name that requests are signed with. */
  readonly service: string
  readonly contentType: string
  readonly errorOf: (error: ApiError) => { readonly type: string; readonly body: object }
}

const msk: Protocol = {
  service: 'kafka',
  contentType: 'application/json',
  errorOf: ({ type, message, invalidParameter }) => ({ type, body: { message, invalidParameter } }),
}

const autoScaling: Protocol = {
  service: 'application-autoscaling',
  contentType: 'application/x-amz-json-1.1',
  errorOf(error) {
    const invalid = error.invalidParameter === 'nextToken' ? 'InvalidNextToken' : 'Validation'
    const type = error.type === 'BadRequestException' ? `${invalid}Exception` : error.type
    return { type, body: { __type: type, Message: error.message } }
  },
}

const autoScalingTargets = new Map(
  Object.entries(autoScalingHandlers).map(([name, handler]) => {
    return [`AnyScaleFrontendService.${name}`, handler]
  }),
)

export function newApp(options: AppOptions): Hono<Env> {
  const app = new Hono<Env>()
  app.use(async ({ env: { incoming } }, next) => {
    const { method = '', url: target = '', headersDistinct: headers } = incoming
    const own = [msk.service, autoScaling.service]
    return otherServiceResponse({ method, target, headers }, own) ?? (await next())
  })
  for (const [route, handler] of Object.values(routes)) {
    const [method = '', path = ''] = route.split(' ')
    app.on(method, path, context => respond(context, msk, handler, options))
  }
  app.post('/', context => {
    const target = context.req.header('x-amz-target') ?? ''
    const handler = autoScalingTargets.get(target) ?? unsupported(target)
    return respond(context, autoScaling, handler, options)
  })
  // An unknown route is reported as an unsupported operation, not with 404, which callers would
  // take to mean that the resource does not exist.
  app.notFound(context => {
    const path = context.req.path.replaceAll(/arn%3A[^/]*/gi, '{arn}')
    return respond(context, msk, unsupported(`${context.req.method} ${path}`), options)
  })
  return app
}

function unsupported(operation: string): Handler {
  return () => {
    throw badRequest(
      `Klamm does not support the operation ${quoted(operation)}; see docs/reference/msk.md`,
    )
  }
}

async function respond(
  context: Context<Env>,
  protocol: Protocol,
  handler: Handler,
  { services, keys, clock }: AppOptions,
): Promise<Response> {
  const { incoming } = context.env
  const headers = {
    'content-type': protocol.contentType,
    'x-amzn-requestid': newUuid(services.random),
  }
  try {
    const { method = '', url: target = '', headersDistinct } = incoming
    const body = await readBody(incoming)
    const nowMs = clock.wallMs()
    const signed = { method, target, headers: headersDistinct, body }
    const region = checkAccess(signed, { keys, service: protocol.service, nowMs })
    const { arn = '', item = '' } = context.req.param() as Record<string, string | undefined>
    if (services.strict && arn.startsWith('arn:') && regionOf(arn) !== region) {
      const message = `${quoted(arn)} does not exist in ${region}, the region of the request`
      throw new ApiError('NotFoundException', message)
    }
    const query = new URL(context.req.url).searchParams
    const result = await handler({
      ...services,
      region,
      nowMs,
      arn,
      item,
      query,
      body: jsonOf(body),
    })
    if (result === undefined) return new Response(null, { status: 204, headers })
    return new Response(JSON.stringify(result), { headers })
  } catch (caught) {
    if (!(caught instanceof ApiError))
      services.log.error('an MSK request failed', { error: caught })
    const error =
      caught instanceof ApiError
        ? caught
        : new ApiError('InternalServerErrorException', "internal error; see the server's log")
    const { type, body } = protocol.errorOf(error)
    return new Response(JSON.stringify(body), {
      status: error.status,
      headers: { ...headers, 'x-amzn-errortype': type },
    })
  }
}

/** Reads the request body as raw bytes, because the signature covers those exact bytes. */
async function readBody(incoming: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    // Do not destroy the connection when the loop exits early: the response must still be sent.
    for await (const chunk of incoming.iterator({ destroyOnReturn: false })) {
      size += chunk.length
      if (size > maxBodyBytes) break
      chunks.push(chunk)
    }
  } catch {
    throw badRequest('the connection closed before the end of the request body')
  }
  if (size <= maxBodyBytes) return Buffer.concat(chunks)
  throw badRequest(`the request body must be at most ${maxBodyBytes} bytes`)
}

function jsonOf(body: Buffer): object {
  if (body.length === 0) return {}
  const value = jsonIn(body.toString())
  if (value === undefined) throw badRequest('the request body must be valid JSON')
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value
  throw badRequest('the request body must be a JSON object')
}
