// Validation and matching of the host of an ACL.

import ipaddr from 'ipaddr.js'
import { anyName } from '../records/acl.ts'

/** Returns an error message if `host` cannot match any client address, otherwise undefined. */
export function problemWithHost(host: string): string | undefined {
  if (host === anyName || ipaddr.isValid(host) || ipaddr.isValidCIDR(host)) return undefined
  return `ACL host must be an IP address, a CIDR block or ${anyName}, got '${host}'.`
}

/**
 * Whether the host of an ACL matches `address`, which is the client's IP address in any notation.
 * An address that cannot be parsed does not match any CIDR block.
 */
export function isHostMatching(host: string, address: string): boolean {
  if (host === anyName || host === address) return true
  if (!ipaddr.isValid(address)) return false
  // Normalizes IPv4-mapped addresses: ::ffff:10.0.0.1 becomes 10.0.0.1.
  const asked = ipaddr.process(address)
  if (!host.includes('/')) return ipaddr.process(host).toString() === asked.toString()
  const [network, bits] = ipaddr.parseCIDR(host)
  return network.kind() === asked.kind() && asked.match(network, bits)
}
