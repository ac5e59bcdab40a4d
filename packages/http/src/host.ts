// The check of the Host header.

import { isIP } from 'node:net'
import type { Context, MiddlewareHandler } from 'hono'
import { ApiError } from './errors.ts'

/** The host and port that the client addressed. */
export function hostOf(c: Pick<Context, 'req'>): string {
  return (c.req.header('host') ?? new URL(c.req.url).host).toLowerCase()
}

/**
 * Rejects requests for unknown host names, to prevent DNS rebinding. In that attack, a malicious
 * site makes its own host name resolve to this machine. The browser still sends the malicious
 * site's name in the Host header, which gives the attack away.
 */
export function checkHost(allowedHosts: readonly string[], advice: string): MiddlewareHandler {
  return async (c, next) => {
    const host = hostOf(c)
    const name = host.replace(/:\d+$/, '')
    const isOwn = name === 'localhost' || isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0
    if (isOwn || allowedHosts.includes(name) || allowedHosts.includes(host)) return await next()
    throw new ApiError('FORBIDDEN', `the host name '${name}' is not allowed: ${advice}`)
  }
}
