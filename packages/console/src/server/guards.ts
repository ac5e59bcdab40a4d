// Middleware that protects the console from other web pages and enforces read-only mode.

import { hostNameOf, isLoopback } from '@klamm/base/node'
import { hostOf } from '@klamm/cluster/http/access'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { MiddlewareHandler } from 'hono'

const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ')

const headers = {
  'content-security-policy': contentSecurityPolicy,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
}

export const securityHeaders: MiddlewareHandler = async (c, next) => {
  await next()
  for (const [name, value] of Object.entries(headers)) c.res.headers.set(name, value)
  if (!c.res.headers.has('cache-control')) c.res.headers.set('cache-control', 'no-store')
}

/**
 * Guards against cross-site request forgery. SameSite cookies are not enough, because all ports of
 * a host are the same site.
 */
export function checkOrigin(allowedHosts: readonly string[]): MiddlewareHandler {
  return async (c, next) => {
    const origin = c.req.header('origin')
    const host = origin?.replace(/^https?:\/\//, '').toLowerCase()
    const site = c.req.header('sec-fetch-site') ?? 'none'
    const isOwn = host === undefined || host === hostOf(c) || allowedHosts.includes(host)
    if (!isOwn || (site !== 'none' && site !== 'same-origin')) {
      // The browser says that the page is the console's own, so a proxy has changed the Host.
      const advice = site === 'same-origin' ? `: behind a proxy, add ${host} to allowedHosts` : ''
      const message = `the console accepts requests only from its own pages, got one from ${origin ?? 'another origin'}${advice}`
      throw new ApiError('FORBIDDEN', message)
    }
    // A page from another origin can send a POST with a body, such as a form, without a CORS
    // preflight. It cannot do so with any other method, or with a JSON content type. So require
    // JSON for every POST.
    const type = c.req.header('content-type') ?? ''
    if (c.req.method === 'POST' && !/^application\/json\s*(?:;|$)/i.test(type)) {
      throw new ApiError('INVALID_REQUEST', `Content-Type must be application/json, got '${type}'`)
    }
    await next()
  }
}

/**
 * Refuses logins over plain HTTP beyond loopback. A browser names its page, also in the request for
 * the session, so it is refused before it shows the form. For a script, the proxy must tell.
 */
export function requireTls(hasLogin: boolean): MiddlewareHandler {
  return async (c, next) => {
    const page = c.req.header('origin') ?? c.req.header('referer')
    if (!hasLogin || (page === undefined && c.req.method !== 'POST')) return await next()
    const scheme = page ?? c.req.header('x-forwarded-proto') ?? c.req.url
    const host = page === undefined ? hostOf(c) : (page.split('/')[2] ?? '')
    if (/^https\b/i.test(scheme) || isLoopback(hostNameOf(host))) return await next()
    const message =
      `passwords would travel to ${host} in clear text: open the console through a TLS proxy ` +
      'that sends X-Forwarded-Proto: https, or on localhost through an SSH tunnel'
    throw new ApiError('FORBIDDEN', message)
  }
}

/**
 * The only place that enforces read-only mode. Checking the method is enough, because no route that
 * changes anything uses GET.
 */
export function rejectChanges(isReadOnly: boolean): MiddlewareHandler {
  return async (c, next) => {
    if (isReadOnly && c.req.method !== 'GET' && c.req.method !== 'HEAD') {
      throw new ApiError('READ_ONLY', 'changes are not allowed: the console is in read-only mode')
    }
    await next()
  }
}
