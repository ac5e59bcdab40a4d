// The options for starting a broker.

import type { Address, Clock, Network } from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { BackupSettings } from '../backup/core/settings.ts'
import type { DiskPlace } from '../backup/core/writer-rules.ts'
import type { Cleaner } from '../compaction/cleaner.ts'
import { autopilotConfig } from '../config/autopilot-config.ts'
import { brokerValue, staticLayers } from '../config/effective.ts'
import { peerListener, type SecurityProtocol, securityProtocols } from '../config/listeners.ts'
import type { MemoryBudget } from '../config/memory-limits.ts'
import { isTrue, numberOf } from '../config/topic-config.ts'
import type { OptionalTuning } from '../config/tuning.ts'
import type { RecoveryHost } from '../disaster/live-recovery.ts'
import type { Resumption, UserCredential } from '../metadata/index.ts'
import type { CertificateReport } from '../metrics/report.ts'
import type { ProbePeers } from '../quorum/peer-states.ts'
import type { StoredBrokers } from '../quorum/stored-brokers.ts'
import type { RecordWorker } from '../records/record-worker.ts'
import type { Interceptor } from '../request/interception.ts'
import type { ServingLease } from '../request/lease-gate.ts'
import type { RegistryContext, RegistryService } from '../schema-registry/registry-service.ts'
import type { TokenChecks } from '../security/authentication/exchanges.ts'
import type { DeclaredUser } from '../security/authentication/new-users.ts'
import type { UserNames } from '../security/principal.ts'
import type { StoresOptions } from '../storage/broker-stores.ts'
import type { DirectoryFacts } from '../storage/meta-store.ts'

/** One client listener. */
export interface ListenerOptions extends TokenChecks {
  readonly name: string
  readonly protocol: SecurityProtocol
  /** Port 0 selects a free port. */
  readonly listen: Address
  /** The address advertised to clients. The port defaults to the bound port. */
  readonly advertised: { readonly host: string; readonly port?: number | undefined }
  /** Must provide TLS if the protocol requires it. Default: the Env's network. */
  readonly network?: Network
  /**
   * Maps the subject of a certificate to a user name; returning undefined rejects the certificate.
   * By default the user name is the subject.
   */
  readonly userOf?: (subject: UserNames) => UserNames | undefined
}

export interface BrokerOptions extends StoresOptions, OptionalTuning {
  /** Kafka's broker.rack. */
  readonly zone: string
  /** The brokers to contact in order to discover the quorum leader. Default: the initial voters. */
  readonly contacts?: readonly number[]
  /**
   * The client listeners. Clients that did not connect through an advertised listener are given the
   * address of the first listener.
   */
  readonly listeners: readonly ListenerOptions[]
  /**
   * The network for in-process clients. They connect to the brokers' `peer` addresses and have all
   * permissions.
   */
  readonly inProcessNetwork?: Network | undefined
  /**
   * A unique id of the `Cluster` object that hosts this broker. The id stays the same when a broker
   * restarts. The group coordinator stores the id with each group member that runs in this process.
   * A member with a different id ran in an earlier `Cluster`, so that member is gone.
   */
  readonly runId?: string | undefined
  readonly resumption?: Resumption | undefined
  /** The initial users of a new cluster. */
  readonly firstUsers?: readonly UserCredential[]
  /** The passwords of `firstUsers`. With them, a start applies what has changed since the last. */
  readonly declaredUsers?: readonly DeclaredUser[]
  /** Called when the cluster has `declaredUsers`. */
  readonly onUsersApplied?: (() => void) | undefined
  /**
   * The host and port at which brokers on other hosts reach this broker. Omitted if the
   * inter-broker network needs only a broker id to connect.
   */
  readonly peerEndpoint?: { readonly host: string; readonly port: number } | undefined
  /** Both are set for a broker whose peers are on other hosts. */
  readonly probePeers?: ProbePeers | undefined
  readonly recoveryHost?: RecoveryHost | undefined
  /** Called when the storage is open, before any connection. If it rejects, the start fails. */
  readonly beforeStart?:
    | ((stored: StoredBrokers, facts: DirectoryFacts) => Promise<void>)
    | undefined
  /** What the code that runs the broker adds to its health. */
  readonly notices?: (() => readonly CodedNotice[]) | undefined
  /** For the report. */
  readonly certificates?: (() => readonly CertificateReport[]) | undefined
  /** Applies if the Env has an object store. */
  readonly backup?: BackupSettings | undefined
  /** Tells the backup a copied data directory from its original. Default: it never moves. */
  readonly place?: DiskPlace | undefined
  /** Set for a broker that serves only with its backup's lease; see `lease/`. */
  readonly lease?: ServingLease | undefined
  /** Constructs the schema registry; see `schema-registry/index.ts`. Default: none. */
  readonly schemaRegistry?: ((context: RegistryContext) => RegistryService) | undefined
  /** Fault injection, for testing how clients handle a misbehaving broker. */
  readonly interceptor?: Interceptor | undefined
  /**
   * The clock of the coordinators and of log maintenance. A test cluster makes its timers jump, to
   * end sessions and transactions and to apply retention. Default: the Env's clock.
   */
  readonly expiryClock?: Clock | undefined
  /** The broker's static configuration. The keys are Kafka's broker config names. */
  readonly config: ReadonlyMap<string, string>
  /** The names in `config` that `withFallbackConfigs` has added. */
  readonly fallbackConfigs?: ReadonlySet<string>
  /** Every limit on memory follows from this budget. Default: `ampleMemory`. */
  readonly memory?: MemoryBudget | undefined
  /** Compacts batches, for example in a worker thread. Default: on the event loop. */
  readonly cleaner?: Cleaner
  /**
   * Decompresses large record batches, for example in a worker thread. The default only simulates a
   * worker thread: it waits briefly and then decompresses on the event loop.
   */
  readonly recordWorker?: RecordWorker
  /**
   * Called once on a fatal error (a disk failure or a bug). The caller must then stop the broker.
   */
  readonly onFailure: (error: unknown) => void
}

/**
 * With the autopilot, a broker is started without defaults for replication. Until the autopilot has
 * set them for the cluster, the broker must agree with those that still run without it, as during a
 * rolling restart. So it falls back on the values that they have derived from the voters.
 */
export function withFallbackConfigs(options: BrokerOptions): BrokerOptions {
  const { config, voters } = options
  if (voters.length < 2 || autopilotConfig(staticLayers(config)) === undefined) return options
  const fallbacks = new Map([
    ['default.replication.factor', `${Math.min(3, voters.length)}`],
    ['min.insync.replicas', voters.length >= 3 ? '2' : '1'],
  ])
  const fallbackConfigs = new Set([...fallbacks.keys()].filter(name => !config.has(name)))
  return { ...options, config: new Map([...fallbacks, ...config]), fallbackConfigs }
}

/**
 * Timeouts, intervals and similar settings that are fixed when the broker starts. Each comes from
 * the broker's static config, where it has the same config name and default as in Kafka.
 */
export interface BrokerTimes {
  readonly heartbeatIntervalMs: number
  readonly sessionTimeoutMs: number
  readonly balanceIntervalMs: number
  readonly isLeaderRebalanceEnabled: boolean
  /** Bytes of metadata changes after which a snapshot is taken and the metadata log is trimmed. */
  readonly snapshotAfterBytes: number
  /**
   * The period over which quota rates are measured, in seconds. Kafka measures a rate over
   * `quota.window.num` time windows of `quota.window.size.seconds` each. The newest window is
   * incomplete, so this period is one window shorter than their total.
   */
  readonly quotaWindowSeconds: number
  readonly mutationWindowSeconds: number
  readonly replicationWindowSeconds: number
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
    isLeaderRebalanceEnabled: isTrue(brokerValue('auto.leader.rebalance.enable', layers)),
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

/** The endpoints that the broker advertises. `bound` has the bound addresses with actual ports. */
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
