// The settings of an instance without a disk: `join`, and no data directory.

import { ConfigError } from '@klamm/base/env'
import { isLoopback, type LogLevel } from '@klamm/base/node'
import { brokerSchema, type TcpAddress } from './broker-schema.ts'
import { checkMetricsAccess, credentialsOf, type PeerCredentials } from './broker-settings.ts'
import { type BrokerSources, startValues, validated } from './broker-sources.ts'

export interface DisklessSettings {
  readonly join: readonly TcpAddress[]
  /** Default: the first cluster that the instance meets. */
  readonly clusterId: string | undefined
  readonly peers: PeerCredentials
  readonly logLevel: LogLevel
  readonly metrics: TcpAddress | undefined
  readonly metricsToken: string | undefined
  /** Settings that only a broker has. They suggest that `dataDirectory` was forgotten. */
  readonly ignored: readonly string[]
}

const used =
  'join previewJoin cluster peers logLevel metrics metricsToken allowUnauthenticated'.split(' ')

/** Returns undefined if the sources describe a broker. Throws ConfigError. */
export function disklessSettings(sources: BrokerSources): DisklessSettings | undefined {
  const values = startValues(sources)
  if (values.join === undefined || values.dataDirectory !== undefined) return undefined
  const data = validated(brokerSchema.partial({ dataDirectory: true }), values, sources)
  const { join = [], logLevel, metrics, metricsToken } = data
  const peers = credentialsOf(data.peers ?? {})
  const isLocal = join.every(({ host }) => isLoopback(host))
  if (
    (peers.tls ?? peers.secrets) === undefined &&
    !isLocal &&
    data.allowUnauthenticated !== true
  ) {
    throw new ConfigError(
      "peers: set peers.secret or peers.tls as on the cluster's other instances, or set " +
        'allowUnauthenticated: true if they have neither',
    )
  }
  checkMetricsAccess(data)
  const ignored = Object.keys(values).filter(
    key => values[key] !== undefined && !used.includes(key),
  )
  return { join, clusterId: data.cluster, peers, logLevel, metrics, metricsToken, ignored }
}
