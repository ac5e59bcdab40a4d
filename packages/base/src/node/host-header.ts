// The check of the Host header, which prevents DNS rebinding. In that attack, a web page points its
// own host name at this machine, in order to read endpoints that are meant for local programs. The
// browser still sends the page's host name in the Host header, which gives the attack away.

import { isIP } from 'node:net'

/** The host of a Host header, in lower case and without port or brackets. */
export function hostNameOf(header: string): string {
  return header
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
}

export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1)$/i.test(host) || (isIP(host) === 4 && host.startsWith('127.'))
}

/** Whether the header names `localhost` or an IP address, which no web page can point elsewhere. */
export function isFixedHost(header: string): boolean {
  const name = hostNameOf(header)
  return name === 'localhost' || isIP(name) !== 0
}

/** For a server that other hosts may know by any name: checks only requests over loopback. */
export function isAllowedHostHeader(
  header: string | undefined,
  localAddress: string | undefined,
): boolean {
  const isLocal = localAddress === '::1' || /^(::ffff:)?127\./.test(localAddress ?? '')
  return !isLocal || header === undefined || isFixedHost(header)
}
