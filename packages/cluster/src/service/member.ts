// What stands behind the result of `startBroker`: a broker in this process, a broker in another
// process of this host, or, without a disk, only the cluster.

import type { Logger, Network } from '@klamm/base/env'
import type { LeftBehind } from '@klamm/broker'
import type { HostIds } from '@klamm/node/host/host-broker'
import type { ClusterHealth } from '@klamm/node/metrics/health'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import type { PeerAddresses } from '@klamm/node/settings/peer-addresses'
import type { CloseLimits, OwnerStatus } from './core/events.ts'

/** The result of `ServiceBroker.health`, for liveness and readiness probes. */
export interface ServiceHealth {
  /** For a liveness probe: false only if the broker crashed and cannot be restarted. */
  readonly isLive: boolean
  /**
   * For a readiness probe: the broker is serving clients, and all its replicas are in sync. A new
   * instance is ready once the data has been copied, so that the older instances may stop. An
   * instance without a disk is ready while it reaches its cluster and that has a controller.
   */
  readonly isReady: boolean
  /** Why the broker is not ready. */
  readonly reasons: readonly string[]
  /** The health of the whole cluster, as this broker sees it. */
  readonly cluster: ClusterHealth
}

export function unknownHealth(reason: string): ServiceHealth {
  const cluster = { status: 'unavailable', reasons: ['no broker responds', reason] } as const
  return { isLive: true, isReady: false, reasons: [reason], cluster }
}

export function withProblem(health: ServiceHealth, problem: string | undefined): ServiceHealth {
  if (problem === undefined || health.reasons.includes(problem)) return health
  return { ...health, isReady: false, reasons: [...health.reasons, problem] }
}

/** The metrics of a process that reaches no broker. */
export async function unknownMetrics(): Promise<string> {
  return (await import('@klamm/node/metrics/health-metrics')).healthText([])
}

export interface StopOptions extends CloseLimits {
  /** When the last consumer of this process closed, on the monotonic clock. */
  readonly consumerClosedMs: number
}

/** How the clients of an instance reach its cluster. */
export interface Route {
  /** The bootstrap addresses. */
  readonly brokers: readonly string[]
  readonly network: Network
}

export interface RegistryUrls {
  readonly advertised: readonly string[]
  /** With the bind address. */
  readonly local: readonly string[]
}

export interface MemberOptions {
  readonly log: Logger
  /** Why the application keeps the instance unready, for the metrics port. */
  readonly application?: { readonly problem: string | undefined } | undefined
  /** Whether a queue definition has started it. It then does not keep the process running. */
  readonly isOnDemand?: boolean | undefined
  /** Set on the development directory. `check` reports to the broker if that was deleted. */
  readonly development?: { readonly check: () => void } | undefined
}

export interface Member {
  /** What messages call it, such as `broker 2`. */
  readonly name: string
  readonly id: number
  readonly clusterId: string
  readonly lost: Promise<Error>
  readonly route: Route
  /** Undefined without a disk. */
  readonly settings?: BrokerSettings
  /** See `ClientEnv.isBrokerCutOff`. */
  readonly isCutOff?: (() => boolean) | undefined
  /** The URLs of the schema registry of the host's broker, or why there are none. */
  readonly registry: RegistryUrls | string
  /** Rejects with `signal.reason`, which the caller must abort before it calls `stop`. */
  ready(signal: AbortSignal): Promise<void>
  /** What the instance waits for. Undefined once it has been ready, or if it cannot become so. */
  startProblem(): Promise<string | undefined>
  /** Never rejects, and takes at most 2 s. */
  health(): Promise<ServiceHealth>
  metrics(): Promise<string>
  /** The process has begun to shut down, but its clients still work. */
  announceClosing(): void
  /** Called once, when the clients have closed. Resolves with what was not handed over. */
  stop(options: StopOptions): Promise<LeftBehind | undefined>
}

/** What the processes of a host know about their broker. Plain data. */
export interface BrokerStatus extends OwnerStatus {
  readonly hasBeenReady: boolean
  /** See `Quorum.onCutOff`. */
  readonly isCutOff?: boolean | undefined
  /** Why it crashed or is lost. */
  readonly error?: string | undefined
  /** Undefined until the broker has its ids. */
  readonly ids?: HostIds | undefined
  /** Known when `opening` ends. Without `join` and `voters`, each owner has another port. */
  readonly addresses?: PeerAddresses | undefined
  /** Undefined without a schema registry, and until one with port 0 has chosen its port. */
  readonly registry?: RegistryUrls | undefined
}

/** A host's broker, in this process or in another. */
export interface BrokerView extends Pick<Member, 'health' | 'metrics'> {
  readonly status: BrokerStatus
}
