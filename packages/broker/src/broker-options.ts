// What a broker is started with.

import type { Address, Network } from '@klamm/base/env'
import type { VoterId } from '@klamm/raft'
import type { Cleaner } from './compaction/cleaner.ts'
import { brokerValue } from './config/effective.ts'
import { type SecurityProtocol, securityProtocols } from './config/listeners.ts'
import { isTrue, numberOf } from './config/topic-config.ts'
import { maxClientRequestBytes } from './limits.ts'
import { peerListener, type UserCredential } from './metadata/index.ts'
import type { Intercept } from './network/interception.ts'
import type { RecordWorker } from './records/record-worker.ts'
import type { CheckToken } from './security/exchanges.ts'
import type { UserNames } from './security/principal.ts'

/** One place where clients connect. */
export interface ListenerOptions {
  readonly name: string
  readonly protocol: SecurityProtocol
  /** Port 0 takes a free one. */
  readonly listen: Address
  /** What clients are told to connect to; without a port the one that was bound. */
  readonly advertised: { readonly host: string; readonly port?: number | undefined }
  /** Has to speak TLS where the protocol does; that of the Env when left out. */
  readonly network?: Network
  /** Maps the subject of a certificate to a user; undefined rejects it. By default the subject. */
  readonly userOf?: (subject: UserNames) => UserNames | undefined
  /** Left out, nobody logs in with a token. */
  readonly checkToken?: CheckToken | undefined
}

export interface BrokerOptions {
  readonly brokerId: number
  readonly clusterId: string
  /** What Kafka calls rack. */
  readonly zone: string
  /** Identity of the first data directory, by which the first voters know this broker. */
  readonly directoryId: string
  /**
   * Whether an empty data directory is the first one of this broker. Else what was in it is lost:
   * it is another directory then, which gets an id of its own. True by default.
   */
  readonly mayFormat?: boolean
  /** The first voters of the metadata quorum; the log knows later changes. */
  readonly voters: readonly VoterId[]
  /** Brokers that may know who leads the quorum; the first voters when left out. */
  readonly contacts?: readonly number[]
  /** Where clients connect. The first one is for whoever came by none that they are told. */
  readonly listeners: readonly ListenerOptions[]
  /** Where clients of this process connect, by `peer` addresses: they are its own. */
  readonly within?: Network | undefined
  /**
   * The same for all brokers that one process starts, across their restarts. Group members that
   * joined through `within` under another run id have ended with their process.
   */
  readonly runId?: string | undefined
  /** Who may log in when the cluster is new. */
  readonly firstUsers?: readonly UserCredential[]
  /** Where brokers of other hosts reach this one; left out where `peer` addresses are enough. */
  readonly peerEndpoint?: { readonly host: string; readonly port: number } | undefined
  /** A request of a client that takes longer is logged, in ms; left out: none is. */
  readonly slowRequestMs?: number | undefined
  /** For tests of what clients do when a broker misbehaves. */
  readonly intercept?: Intercept | undefined
  /** Kafka's broker configs by name. */
  readonly config: ReadonlyMap<string, string>
  /** Compacts batches, perhaps in a thread; in the event loop when left out. */
  readonly cleaner?: Cleaner
  /** Decompresses large batches for requests. Default: a simulated one, on the event loop. */
  readonly recordWorker?: RecordWorker
  /** The broker cannot go on: its disk failed, or a bug showed. Called once; stop it then. */
  readonly onFailure: (error: unknown) => void
}

/** The few configs that the wiring itself needs, with Kafka's names and defaults. */
export interface BrokerTimes {
  readonly heartbeatIntervalMs: number
  readonly sessionTimeoutMs: number
  readonly balanceIntervalMs: number
  readonly isBalancing: boolean
  /** Of changes of the metadata, after which the log of them begins anew. */
  readonly snapshotAfterBytes: number
  /** Over which rates of quotas are measured: whole samples, the one under way is none. */
  readonly quotaWindowSeconds: number
  readonly mutationWindowSeconds: number
  readonly replicationWindowSeconds: number
}

export function staticLayers(config: ReadonlyMap<string, string>) {
  return { broker: nothing, brokerDefault: nothing, static: config }
}

export function brokerTimes(config: ReadonlyMap<string, string>): BrokerTimes {
  const layers = staticLayers(config)
  const number = (name: string): number => numberOf(brokerValue(name, layers) ?? '')
  const windowSeconds = (samples: string, sampleSeconds: string): number =>
    Math.max(1, number(samples) - 1) * number(sampleSeconds)
  return {
    heartbeatIntervalMs: number('broker.heartbeat.interval.ms'),
    sessionTimeoutMs: number('broker.session.timeout.ms'),
    balanceIntervalMs: number('leader.imbalance.check.interval.seconds') * 1_000,
    isBalancing: isTrue(brokerValue('auto.leader.rebalance.enable', layers)),
    snapshotAfterBytes: number('metadata.log.max.record.bytes.between.snapshots'),
    quotaWindowSeconds: windowSeconds('quota.window.num', 'quota.window.size.seconds'),
    mutationWindowSeconds: windowSeconds(
      'controller.quota.window.num',
      'controller.quota.window.size.seconds',
    ),
    replicationWindowSeconds: windowSeconds(
      'replication.quota.window.num',
      'replication.quota.window.size.seconds',
    ),
  }
}

/** Bytes of requests that all clients together may have at this broker. */
export function clientRequestBytes(config: ReadonlyMap<string, string>): number {
  const bytes = numberOf(brokerValue('queued.max.request.bytes', staticLayers(config)) ?? '')
  return bytes > 0 ? bytes : maxClientRequestBytes
}

/** Where others are told to connect to; `bound` is where clients do, with the real ports. */
export function advertisedEndpoints(
  { listeners, peerEndpoint }: Pick<BrokerOptions, 'listeners' | 'peerEndpoint'>,
  bound: readonly Address[],
) {
  const endpoints = listeners.map(({ name, protocol, advertised }, index) => {
    const at = bound[index]
    const port = advertised.port ?? (at?.kind === 'tcp' ? at.port : 0)
    const securityProtocol = securityProtocols.indexOf(protocol)
    return { name, host: advertised.host, port, securityProtocol }
  })
  if (peerEndpoint === undefined) return endpoints
  return [...endpoints, { name: peerListener, ...peerEndpoint, securityProtocol: 0 }]
}

const nothing: ReadonlyMap<string, string> = new Map()
