// The HTTP application: the middleware that checks every request, in order, and the routes.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import type { Logger } from '@klamm/base/env'
import { createLogger, linesTo, nodeClock, standardError } from '@klamm/base/node'
import { KafkaError } from '@klamm/client'
import { checkHost } from '@klamm/cluster/http/access'
import { ApiError, failureOf } from '@klamm/cluster/http/json-api'
import { type Context, Hono, type MiddlewareHandler } from 'hono'
import { getPath } from 'hono/utils/url'
import type { ConsoleEnv } from './context.ts'
import { checkOrigin, rejectChanges, requireTls, securityHeaders } from './guards.ts'
import { callTimeoutMs } from './limits.ts'
import { type Arrival, restoreRequest } from './node-request.ts'
import type { Settings } from './options.ts'
import { ownerAccessCheck } from './owner-access.ts'
import { permissionsOf } from './permissions.ts'
import { apiRoutes } from './routes/index.ts'
import { sessionRoutes } from './routes/session.ts'
import { type Mount, Sessions } from './sessions.ts'
import { uiRoutes } from './ui-routes.ts'

interface AppEnv extends ConsoleEnv {
  readonly Bindings: Mount & Pick<Arrival, 'isBodyLost'>
}

const hostAdvice = 'add it to allowedHosts (--allowed-host)'

const requireBody: MiddlewareHandler<AppEnv> = async (c, next) => {
  if (!c.env.isBodyLost) return await next()
  const message =
    'the service read the request body before it called the console: mount the console before ' +
    'the body parser, or in Fastify use app.register(web.fastify, { prefix })'
  throw new ApiError('INTERNAL', message)
}

export class App {
  readonly #settings: Settings
  readonly #log: Logger
  readonly #sessions: Sessions
  readonly #checkOwnerAccess: ReturnType<typeof ownerAccessCheck>
  readonly #hono = new Hono<AppEnv>({ getPath: (_request, options) => options?.env?.path ?? '' })

  constructor(settings: Settings, isClosed: () => boolean) {
    const { logger, allowedHosts = [] } = settings
    this.#settings = settings
    this.#log = createLogger({ destination: logger ? linesTo(logger) : standardError })
    this.#checkOwnerAccess = ownerAccessCheck(settings.broker ? 'broker' : 'cluster')
    this.#sessions = new Sessions(settings, nodeClock)
    this.#hono
      .use(securityHeaders, checkHost(allowedHosts, hostAdvice), async (_c, next) => {
        if (isClosed()) throw new ApiError('CLOSED', 'the console was closed')
        await next()
      })
      .use('/api/*', checkOrigin(allowedHosts), requireBody)
      .use('/api/v1/session', requireTls(settings.login !== undefined))
      .route('/api/v1', sessionRoutes(settings, this.#sessions))
      .use('/api/*', this.#authenticate, rejectChanges(settings.readOnly === true))
      .route('/api/v1', apiRoutes(settings, this.#log))
      .route('/', uiRoutes())
      .notFound(c => {
        const { fullPath, basePath, path } = c.env
        const hint = path.startsWith('/api/') ? '' : `; its basePath is ${basePath || '/'}`
        const message = `the console has no route for ${c.req.method} ${fullPath}${hint}`
        return this.#respond(new ApiError('NOT_FOUND', message), c)
      })
      .onError((error, c) => this.#respond(error, c))
  }

  async fetch(request: Request): Promise<Response> {
    const arrival = { fullPath: undefined, mountPath: '', isBodyLost: request.bodyUsed }
    return await this.#serve(request, arrival)
  }

  async handle(
    request: IncomingMessage,
    response: ServerResponse,
    mountPath?: string,
  ): Promise<void> {
    const arrival = restoreRequest(request, mountPath)
    // Do not replace the globals `Request` and `Response`: the embedding service uses them.
    const options = { overrideGlobalObjects: false }
    await getRequestListener(each => this.#serve(each, arrival), options)(request, response)
  }

  close(): Promise<void> {
    return this.#sessions.close()
  }

  #serve(request: Request, arrival: Arrival): Response | Promise<Response> {
    const { fullPath = getPath(request), mountPath, isBodyLost } = arrival
    const basePath = this.#settings.basePath ?? mountPath
    const isBelow = fullPath === basePath || fullPath.startsWith(`${basePath}/`)
    // Map a request outside the base path to `/-/`, which matches no route.
    const below = isBelow ? fullPath.slice(basePath.length) || '/' : '/-/'
    // Some frameworks redirect every path to one with a trailing slash.
    const path = below.startsWith('/api/v1/') ? below.replace(/\/$/, '') : below
    return this.#hono.fetch(request, { basePath, fullPath, path, isBodyLost })
  }

  readonly #authenticate: MiddlewareHandler<AppEnv> = async (c, next) => {
    const user = this.#sessions.require(c).open()
    // Fails once the cluster has ended the login. A route may use a cache, or ask no broker.
    if (this.#settings.login !== undefined) await permissionsOf(user.context)
    if (this.#settings.isOwnerByDefault) await this.#checkOwnerAccess(user.context)
    const { signal } = c.req.raw
    c.set('context', { ...user.context, call: { signal, timeoutMs: callTimeoutMs } })
    await next()
    // Clear the cache even if the request failed, because its change may have been partly applied.
    if (c.req.method !== 'GET') user.clearCache()
  }

  async #respond(thrown: Error, c: Context<AppEnv>): Promise<Response> {
    const isRejected = KafkaError.is(thrown) && thrown.code === 'SASL_AUTHENTICATION_FAILED'
    const isLoggedOut = isRejected && (await this.#sessions.logOut(c))
    const message = 'the cluster no longer accepts your password: log in again'
    const { status, error } = failureOf(
      isLoggedOut ? new ApiError('LOGIN_REQUIRED', message) : thrown,
      'the console',
    )
    if (error.code === 'INTERNAL' && !c.req.raw.signal.aborted) {
      this.#log.error('a request to the console failed', { path: c.env.path, error: thrown })
    }
    return c.json({ error }, status)
  }
}
