// Who may call a server: its access token, and the check of the Host header.

import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { ConfigError } from '@klamm/base/env'
import { hostNameOf, isFixedHost } from '@klamm/base/node'
import type { Context, MiddlewareHandler } from 'hono'
import { ApiError } from './json-api.ts'

export function newToken(): string {
  return randomBytes(24).toString('base64url')
}

/** Throws ConfigError for a token that is easy to guess or does not fit into a header. */
export function checkToken(name: string, token: unknown): void {
  if (typeof token === 'string' && /^[!-~]{16,256}$/.test(token)) return
  throw new ConfigError(`${name} must have 16 to 256 ASCII characters and no spaces`)
}

export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('base64url')
}

/** Compares hashes in constant time, so that timing reveals nothing about the secret. */
export function isSame(given: string, secret: string): boolean {
  return timingSafeEqual(Buffer.from(hashOf(given)), Buffer.from(hashOf(secret)))
}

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
