// The check of the Host header.

import { hostNameOf, isFixedHost } from '@klamm/base/node'
import type { Context, MiddlewareHandler } from 'hono'
import { ApiError } from './errors.ts'

/** The host and port that the client addressed. */
export function hostOf(c: Pick<Context, 'req'>): string {
  return (c.req.header('host') ?? new URL(c.req.url).host).toLowerCase()
}

/** Rejects requests for unknown host names, to prevent DNS rebinding. */
export function checkHost(allowedHosts: readonly string[], advice: string): MiddlewareHandler {
  return async (c, next) => {
    const host = hostOf(c)
    const name = hostNameOf(host)
    const isAllowed = allowedHosts.includes(name) || allowedHosts.includes(host)
    if (isAllowed || isFixedHost(host)) return await next()
    throw new ApiError('FORBIDDEN', `the host name '${name}' is not allowed: ${advice}`)
  }
}
