// The limits on client connections (number, creation rate and idle time), read from Kafka's broker
// configs.

import { type AllowedSource, allowedSource, connectionsByAddress } from '../config/addresses.ts'
import { listOf } from '../config/definition.ts'
import { type BrokerLayers, brokerValue, configuredValue } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import {
  authenticationTimeoutMs,
  firstRequestTimeoutMs,
  maxConnections,
  stalledReaderMs,
} from '../limits.ts'
import { isHostMatching } from '../metadata/index.ts'
import type { IdleLimits } from './connection.ts'

export interface ConnectionLimits {
  readonly idle: IdleLimits
  /** Maximum connections across all listeners. */
  readonly maxConnections: number
  /** Whether `maxConnections` follows from the memory budget. */
  readonly isLimitedByMemory?: boolean
  /** What the open-file limit allows. `maxConnections` is at most this. */
  readonly maxSockets?: number
  /** Maximum new connections per second across all listeners. */
  readonly maxCreationRate: number
  /** Maximum connections on this listener. */
  readonly maxListenerConnections: number
  readonly maxListenerCreationRate: number
  /** Maximum connections from one address. */
  readonly maxConnectionsPerIp: number
  /** Per-address overrides of `maxConnectionsPerIp`. */
  readonly overrides: ReadonlyMap<string, number>
  /** The addresses that may connect (`allowed.connections`). If undefined, any address may. */
  readonly allowed: readonly AllowedSource[] | undefined
}

/**
 * The current limits. A negative connections.max.idle.ms means no limit, as in Kafka.
 * `fittingCount` connections fit into the memory budget; max.connections replaces that number.
 * Nothing replaces `maxSockets`, because beyond it the broker could not open its files.
 */
export function connectionLimits(
  layers: BrokerLayers,
  listener?: string,
  fittingCount = maxConnections,
  maxSockets = maxConnections,
): ConnectionLimits {
  const number = (name: string): number => numberOf(brokerValue(name, layers) ?? '')
  const ofListener = (name: string): number => {
    const own = listener && brokerValue(`listener.name.${listener.toLowerCase()}.${name}`, layers)
    return own ? numberOf(own) : Number.POSITIVE_INFINITY
  }
  const maxIdleMs = number('connections.max.idle.ms')
  const mostCount = Math.min(maxConnections, maxSockets)
  const isLimitedByMemory =
    fittingCount < mostCount && configuredValue('max.connections', layers) === undefined
  return {
    idle: {
      maxIdleMs: maxIdleMs < 0 ? Number.POSITIVE_INFINITY : maxIdleMs,
      firstRequestMs: firstRequestTimeoutMs,
      loginMs: authenticationTimeoutMs,
      stalledMs: stalledReaderMs,
    },
    maxConnections: isLimitedByMemory
      ? fittingCount
      : Math.min(mostCount, number('max.connections')),
    isLimitedByMemory,
    maxSockets,
    maxCreationRate: number('max.connection.creation.rate'),
    maxListenerConnections: ofListener('max.connections'),
    maxListenerCreationRate: ofListener('max.connection.creation.rate'),
    maxConnectionsPerIp: number('max.connections.per.ip'),
    overrides: connectionsByAddress(brokerValue('max.connections.per.ip.overrides', layers) ?? ''),
    allowed: parseAllowedSources(brokerValue('allowed.connections', layers) ?? ''),
  }
}

/** Returns the reason to reject a new connection from `host`, or undefined to accept it. */
export function rejectionReason(
  limits: ConnectionLimits,
  openConnections: number,
  openFromHost: number,
  host: string,
): string | undefined {
  if (openConnections >= limits.maxConnections) {
    const lacksFiles =
      limits.maxSockets === limits.maxConnections && openConnections < maxConnections
    return `too many connections${lacksFiles ? ' for the open-file limit (ulimit -Hn)' : ''}`
  }
  const maxFromHost = limits.overrides.get(host) ?? limits.maxConnectionsPerIp
  return openFromHost >= maxFromHost ? `too many connections from ${host}` : undefined
}

/** Whether the allowlist, which works like an AWS security group, lets `host` connect to `port`. */
export function mayConnect({ allowed }: ConnectionLimits, host: string, port: number): boolean {
  if (allowed === undefined) return true
  return allowed.some(source => {
    return (source.port ?? port) === port && isHostMatching(source.from, host)
  })
}

/** Parses the value of `allowed.connections`. A malformed entry matches no address. */
function parseAllowedSources(text: string): readonly AllowedSource[] | undefined {
  const pairs = listOf(text)
  if (pairs.length === 0) return undefined
  return pairs.map(allowedSource).filter(source => source !== undefined)
}
