// Extracts the host from a client's address. ACLs and connection limits match on the host.

/**
 * Extracts the host: `127.0.0.1:51234` and `[::ffff:127.0.0.1]:51234` give `127.0.0.1`, and
 * `[::1]:51234` gives `::1`.
 */
export function hostOf(remoteAddress: string): string {
  const end = remoteAddress.lastIndexOf(':')
  const host = end < 0 ? remoteAddress : remoteAddress.slice(0, end)
  // Fast path for IPv4, since this runs for every request.
  if (!host.startsWith('[')) return host
  return host.replace(/^\[(?:::ffff:(?=\d+\.))?(.*)\]$/, '$1')
}
