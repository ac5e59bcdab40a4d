// Parses the client addresses in broker configs.

import ipaddr from 'ipaddr.js'
import { listOf } from './definition.ts'

/** The normalized address used to count connections; undefined if `text` is not an IP address. */
export function addressOf(text: string): string | undefined {
  const isAddress = ipaddr.IPv4.isValidFourPartDecimal(text) || ipaddr.IPv6.isValid(text)
  // Normalizes ::ffff:10.0.0.1 to 10.0.0.1.
  return isAddress ? ipaddr.process(text).toString() : undefined
}

/**
 * Parses a list of `address:connectionLimit` entries, such as `127.0.0.1:100,::1:200`. Skips
 * invalid entries.
 */
export function connectionsByAddress(text: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  for (const pair of listOf(text)) {
    const end = pair.lastIndexOf(':')
    const address = addressOf(pair.slice(0, Math.max(0, end)))
    const count = Number(pair.slice(end + 1))
    if (address !== undefined && Number.isInteger(count) && count >= 0) counts.set(address, count)
  }
  return counts
}

/** One entry of allowed.connections. */
export interface AllowedSource {
  /** An IP address, a CIDR block, or `*`. */
  readonly from: string
  /** The broker port that the client may connect to. Undefined means any port. */
  readonly port: number | undefined
}

/** Parses `10.0.0.0/8:9092` or `10.0.0.7:*`; undefined if invalid. */
export function allowedSource(pair: string): AllowedSource | undefined {
  const end = pair.lastIndexOf(':')
  const from = pair.slice(0, Math.max(0, end))
  const port = pair.slice(end + 1)
  if (from !== '*' && addressOf(from) === undefined && !isBlock(from)) return undefined
  if (port === '*') return { from, port: undefined }
  const isPort = /^\d{1,5}$/.test(port) && Number(port) >= 1 && Number(port) <= 65_535
  return isPort ? { from, port: Number(port) } : undefined
}

/**
 * Returns an error message for an invalid entry of allowed.connections. Such an entry could lock
 * out all clients, including the client that would revert the change.
 */
export function problemWithSource(pair: string): string | undefined {
  return allowedSource(pair) === undefined
    ? `an entry must look like 10.0.0.0/8:9092, or 10.0.0.7:* for all ports, got ${pair}`
    : undefined
}

function isBlock(text: string): boolean {
  return ipaddr.IPv4.isValidCIDRFourPartDecimal(text) || ipaddr.IPv6.isValidCIDR(text)
}

const perAddress = 'max.connections.per.ip'
const overrides = 'max.connections.per.ip.overrides'

/** Returns an error message if these broker configs conflict, else undefined. */
export function conflictOf(value: (name: string) => string | undefined): string | undefined {
  if (Number(value(perAddress) ?? 1) > 0) return undefined
  // The limit per IP address is 0, so an override must allow at least one address. Otherwise no
  // client could connect, not even to revert the change.
  const counts = [...connectionsByAddress(value(overrides) ?? '').values()]
  return counts.some(count => count > 0)
    ? undefined
    : `${perAddress} can be 0 only if ${overrides} allows at least one address`
}
