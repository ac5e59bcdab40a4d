// The defaults of a broker's peer addresses.

import { isIP } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import { isLoopback, isWildcard } from '@klamm/base/node'
import type { BrokerValues, TcpAddress } from './broker-schema.ts'

export interface PeerAddresses {
  readonly listen: TcpAddress
  readonly advertised: TcpAddress
}

/** `asVoter` is the broker's own entry in `voters`. */
export function fixedAddresses(
  { id, peers = {} }: BrokerValues,
  asVoter: TcpAddress | undefined,
): PeerAddresses {
  const specific = peers.listen && !isWildcard(peers.listen.host) ? peers.listen : undefined
  const advertised = peers.advertise ?? specific ?? asVoter ?? peers.listen
  if (advertised !== undefined) return withListen(advertised, peers.listen)
  throw new ConfigError(
    `peers.advertise is required, because broker ${id} is not in voters: set it to the ` +
      'host:port at which the other brokers reach this one',
  )
}

/** Leaves to `withOwnAddress` what only the machine knows. */
export function joinAddresses({ join = [], peers = {} }: BrokerValues): PeerAddresses {
  if (peers.advertise !== undefined) return withListen(peers.advertise, peers.listen)
  const listen = peers.listen ?? defaultListen(join)
  return { listen, advertised: listen }
}

function defaultListen(join: readonly TcpAddress[]): TcpAddress {
  const [first] = join
  if (first === undefined) return { kind: 'tcp', host: '127.0.0.1', port: 0 }
  const isLocal = join.every(({ host }) => isLoopback(host))
  if (join.some(({ host, port }) => port !== first.port || (isLocal && host !== first.host))) {
    throw new ConfigError(
      'peers.listen is required, because join does not tell which of its addresses this ' +
        'instance has: set it to a host:port',
    )
  }
  return isLocal ? first : { ...first, host: '0.0.0.0' }
}

function withListen(advertised: TcpAddress, listen: TcpAddress | undefined): PeerAddresses {
  if (isWildcard(advertised.host)) {
    throw new ConfigError(
      `peers.advertise must be a reachable address, got the wildcard ${advertised.host}`,
    )
  }
  // If the advertised host is a DNS name, listen on all interfaces by default, because the name may
  // not resolve yet.
  const isName = isIP(advertised.host) === 0 && !isLoopback(advertised.host)
  return {
    advertised,
    listen: listen ?? (isName ? { ...advertised, host: '0.0.0.0' } : advertised),
  }
}
