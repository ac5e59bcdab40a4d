// The HTTP application of the control API: the checks of every request, in order, and a route for
// each operation.

import { Deadline, type Logger, TimeoutError, untilAborted } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { checkHost, isSame } from '@klamm/cluster/http/access'
import { ApiError, failureOf, parseJson, readBody } from '@klamm/cluster/http/json-api'
import { type Context, Hono, type MiddlewareHandler } from 'hono'
import { checkedInput } from './input.ts'
import { maxWaits, operationMs } from './limits.ts'
import { openApiDocument } from './openapi.ts'
import type { Call, Operation } from './operation.ts'
import { operations } from './operations.ts'
import { type Controlled, Session } from './session.ts'

export function controlApp(controlled: Controlled, token: string, log: Logger): Hono {
  const session = new Session(controlled.cluster)
  const app = new Hono({ strict: false })
  const wait = limitedWaits()
  app.use(checkHost([], 'use 127.0.0.1 or localhost'), requireToken(token), rejectQuery)
  app.get('/v1/openapi.json', c => c.json(openApiDocument()))
  for (const operation of operations) {
    app.on(operation.method, `/v1${operation.path.replace('{id}', ':id')}`, async c => {
      const { signal } = c.req.raw
      const call = { ...controlled, session, id: idOf(c), signal }
      const text = await readBody(c)
      const body = checkedInput(operation.body, parseJson(text || '{}', 'the request body'))
      const result = await (operation.isWait ? wait : act)(operation, call, body)
      return c.json(result as object)
    })
  }
  app.notFound(c => {
    const { method, path } = c.req
    const message = `the control API has no ${method} ${path}; see GET /v1/openapi.json`
    throw new ApiError('NOT_FOUND', message)
  })
  return app.onError((thrown, c) => {
    const known = thrown instanceof TimeoutError ? new ApiError('TIMEOUT', thrown.message) : thrown
    const { status, error } = failureOf(known, 'the control API')
    if (error.code === 'INTERNAL' && !c.req.raw.signal.aborted) {
      log.error('a request to the control API failed', { path: c.req.path, error: thrown })
    }
    return c.json({ error }, status)
  })
}

/** A page of another site cannot send this header, so the API needs no check of the Origin. */
function requireToken(token: string): MiddlewareHandler {
  return async (c, next) => {
    if (isSame(c.req.header('authorization') ?? '', `Bearer ${token}`)) return await next()
    c.header('www-authenticate', 'Bearer')
    const advice = "send the header 'Authorization: Bearer' with the value of KLAMM_CONTROL_TOKEN"
    throw new ApiError('TOKEN_REQUIRED', `the token is missing or wrong: ${advice}`)
  }
}

/** If a query were ignored, `DELETE /v1/faults?id=1` would heal every fault. */
const rejectQuery: MiddlewareHandler = async (c, next) => {
  const [name] = Object.keys(c.req.query())
  if (name === undefined) return await next()
  const message = `unknown query parameter '${name}': options belong in the JSON body`
  throw new ApiError('INVALID_REQUEST', message)
}

function idOf(c: Context): number {
  const text = c.req.param('id')
  if (text === undefined || /^\d{1,15}$/.test(text)) return Number(text)
  throw new ApiError('INVALID_REQUEST', `the id in the path must be an integer, got '${text}'`)
}

type Runner = (operation: Operation, call: Call, body: unknown) => Promise<unknown>

function limitedWaits(): Runner {
  let count = 0
  return async (operation, call, body) => {
    if (count >= maxWaits) {
      throw new ApiError('TOO_MANY_REQUESTS', `${maxWaits} waits are already in progress`)
    }
    count += 1
    try {
      return await operation.run(call, body)
    } finally {
      count -= 1
    }
  }
}

/** A change to the cluster cannot be stopped halfway, so only the request ends at the deadline. */
const act: Runner = async (operation, call, body) => {
  using deadline = new Deadline(nodeClock, operationMs, operation.name, call.signal)
  return await untilAborted(Promise.resolve(operation.run(call, body)), deadline.signal, () => {
    const message =
      `${operation.name} has not finished after ${operationMs / 1_000} s, and continues; ` +
      'it may be waiting for a broker that is down, paused or isolated'
    return new TimeoutError(message)
  })
}
