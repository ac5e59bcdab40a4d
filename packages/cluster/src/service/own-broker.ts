// The broker that this process runs for its host: starts it, restarts it after a crash, reports its
// health and metrics, and stops it.

import { untilAborted, waitAtMost } from '@klamm/base/env'
import { createLogger, nodeClock, systemRandom } from '@klamm/base/node'
import type { LeftBehind } from '@klamm/broker'
import { registryAddress } from '@klamm/node/config/registry-option'
import { withOwnAddress } from '@klamm/node/join/own-address'
import { brokerHealth, clusterHealth, type NodeState } from '@klamm/node/metrics/health'
import { ObserveServer } from '@klamm/node/metrics/http'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import { Supervisor } from '../auto-restart/supervisor.ts'
import { localRegistryUrls } from '../clients/local-access.ts'
import { reportTimeoutMs } from '../launch/node-state.ts'
import type { CloseLimits } from './core/events.ts'
import type { BrokerMode, HostEvents, HostHandle } from './host-launch.ts'
import type {
  BrokerStatus,
  BrokerView,
  MemberOptions,
  ServiceHealth,
  StopOptions,
} from './member.ts'

export interface HostOptions extends MemberOptions {
  readonly mode: BrokerMode
  readonly settings: BrokerSettings
  readonly onLog: (line: string) => void
  readonly beforeTakeOver?: HostEvents['beforeTakeOver']
}

interface OwnBrokerOptions extends HostOptions {
  /** What this process knew of the broker while another ran it. */
  readonly inherited: BrokerStatus
  /** Whether the broker is about to stop, and no other process of the host goes on. */
  readonly isHostClosing: () => boolean
  readonly onStatus: () => void
  readonly onUnfinishedExit: () => void
  readonly onLost: (error: Error) => void
}

/**
 * The pause during shutdown between closing the consumers and transferring partition leadership, in
 * ms. Closing a consumer starts a rebalance. Transferring leadership can move the group
 * coordinator, and doing so in the middle of that rebalance would force a second one.
 */
const rebalanceGraceMs = 1_000

/**
 * How long the hand-over of `close` may take, in ms. The usual time fits the 30 s after which most
 * platforms kill a process. A short `timeoutMs` is meant for handlers, and does not cut it short.
 */
const handOverMs = { usual: 25_000, least: 10_000 }

export class OwnBroker implements BrokerView {
  readonly #options: OwnBrokerOptions
  readonly #supervisor: Supervisor
  /** The supervisor's name for the broker, which must not change when an id is assigned. */
  readonly #slot: number
  /** The settings with this machine's address filled in. */
  #settings: BrokerSettings | undefined
  #status: BrokerStatus
  /** The handle of the running broker. Undefined between a crash and the restart. */
  #host: HostHandle | undefined
  #server: ObserveServer | undefined
  /** The first launch in this process. Never rejects. */
  #opened: Promise<unknown> = Promise.resolve()
  #lastFailure: Error | undefined
  /** The broker's last word, which outlasts its crash; see `Broker.onHandOverDue`. */
  #isHandOverDue = false
  /** Whether a single instance has crashed with writes that only its restart can upload. */
  #isUploadDue = false
  readonly #declaredIn = new Set<string>()

  constructor(options: OwnBrokerOptions) {
    const { settings, inherited, onLog, onLost } = options
    const { brokerId, clusterId } = settings
    this.#options = options
    this.#slot = brokerId ?? inherited.ids?.brokerId ?? -1
    const ids = inherited.ids ?? (brokerId === undefined ? undefined : { brokerId, clusterId })
    this.#status = { phase: 'opening', hasBeenReady: inherited.hasBeenReady, ids }
    this.#supervisor = new Supervisor({
      clock: nodeClock,
      random: systemRandom(),
      log: createLogger({ level: settings.logLevel, destination: { write: onLog } }),
      start: () => this.#launch(),
      assignedId: () => this.#status.ids?.brokerId,
      onAllLost: error => {
        this.#update({ phase: 'lost', error: error.message })
        onLost(error)
      },
    })
  }

  get status(): BrokerStatus {
    return this.#status
  }

  /** Rejects with ConfigError for problems that the operator can fix. */
  start(): Promise<void> {
    const launched = this.#launch()
    this.#opened = launched.catch(() => undefined)
    return launched
  }

  /** Like `start`, but a failure counts as a crash, because no caller is there to be told. */
  async takeOver(): Promise<void> {
    this.#opened = this.#launch().catch((error: unknown) => {
      this.#supervisor.started(this.#slot)
      this.#crashed(error instanceof Error ? error : new Error(String(error)))
    })
    await this.#opened
  }

  async ready(signal: AbortSignal): Promise<void> {
    await untilAborted(this.#opened, signal)
    for (;;) {
      try {
        return await untilAborted(this.#host?.ready() ?? Promise.reject(this.#lastFailure), signal)
      } catch (error) {
        signal.throwIfAborted()
        if (!this.#status.hasBeenReady) throw error
      }
      await untilAborted(this.#supervisor.nextStart(this.#slot), signal)
    }
  }

  async health(): Promise<ServiceHealth> {
    const state = await this.#state()
    const own = brokerHealth(state).reasons
    const reasons = [...new Set(state.trouble === undefined ? own : [...own, state.trouble])]
    const isLive = this.#status.phase !== 'lost'
    return { isLive, isReady: reasons.length === 0, reasons, cluster: clusterHealth([state]) }
  }

  async metrics(): Promise<string> {
    const { scrapeText } = await import('@klamm/node/metrics/exposition')
    return scrapeText([await this.#state()])
  }

  /** Lets the hand-over run while the process finishes its requests and jobs. */
  beginHandOver(): void {
    this.#host?.announceStop()
  }

  announceStop(): void {
    this.#update({ phase: 'stopping' })
  }

  /** Hands everything over to the other brokers, or logs why it could not. Never rejects. */
  async leave(signal: AbortSignal): Promise<void> {
    const { log } = this.#options
    try {
      if (this.#status.hasBeenReady) await this.ready(signal)
      if (this.#host === undefined) throw this.#lastFailure
      await this.#host.leave(signal)
    } catch (error) {
      const message = 'the broker could not leave the cluster, and stops as one of its members'
      log.warn(`${message}: keep its data directory until it has been replaced`, {
        reason: error instanceof Error ? error.message : error,
      })
    }
  }

  async letGroupsRebalance({
    consumerClosedMs,
    timeoutMs,
    waitUntilMs,
  }: StopOptions): Promise<void> {
    const { voters, join = [] } = this.#options.settings
    const untilMs = consumerClosedMs + rebalanceGraceMs
    const leftMs = Math.min(untilMs, waitUntilMs ?? untilMs) - nodeClock.monotonicMs()
    if (leftMs <= 0 || (voters.size <= 1 && join.length === 0)) return
    await nodeClock.sleep(Math.min(leftMs, timeoutMs ?? leftMs))
  }

  async stop(limits: Partial<CloseLimits> = {}): Promise<LeftBehind | undefined> {
    await this.#supervisor.close()
    await using _server = this.#server
    const { handOverUntilMs, timeoutMs = handOverMs.usual } = limits
    const leftMs =
      handOverUntilMs === undefined
        ? Math.max(timeoutMs, handOverMs.least)
        : handOverUntilMs - nodeClock.monotonicMs()
    const left = await this.#host?.stop(Math.max(1, leftMs))
    this.#host = undefined
    if (left !== undefined || !(this.#isHandOverDue || this.#isUploadDue)) return left
    const heirs = this.#isHandOverDue ? 'the others' : 'the backup'
    const problem = `data that ${heirs} may lack, because it could not hand over`
    const advice = 'keep its data directory, and start an instance on it again'
    this.#options.log.error(`the broker stops with ${problem}: ${advice}`)
    return { problem, hasSurvivors: true }
  }

  async #launch(): Promise<void> {
    const { mode, onLog, isOnDemand } = this.#options
    this.#settings ??= await withOwnAddress(this.#options.settings)
    const { metrics, metricsToken: token, peers } = this.#settings
    this.#update({ addresses: { listen: peers.listen, advertised: peers.advertised } })
    const states = async () => [await this.#state()]
    this.#server ??=
      metrics && (await ObserveServer.open({ ...metrics, token, isUnref: isOnDemand }, states))
    // Once the broker has been ready, never bootstrap again: an empty directory after a crash means
    // that the volume was lost, not that the cluster is new.
    const settings = {
      ...this.#settings,
      ...(this.#status.hasBeenReady && { mayBootstrap: false }),
    }
    // Imported here, because a process that only uses the host's broker does not need it.
    const { launchHost } = await import('./host-launch.ts')
    this.#registryIsAt(settings, settings.schemaRegistry?.port)
    const host = await launchHost(mode, settings, {
      onLog,
      onIds: ids => this.#update({ ids }),
      onRegistryPort: port => this.#registryIsAt(settings, port),
      onHandOverDue: isDue => {
        this.#isHandOverDue = isDue
      },
      onCutOff: isCutOff => {
        if (isCutOff !== (this.#status.isCutOff === true)) this.#update({ isCutOff })
      },
      beforeTakeOver: this.#options.beforeTakeOver,
      declaredIn: this.#declaredIn,
      onUnfinishedExit: () => {
        const problem = 'data that the other instances or its backup may lack'
        this.#options.log.error(`the process exits with ${problem}: keep its data directory`)
        this.#options.onUnfinishedExit()
      },
      onFailure: error => this.#crashed(error),
    })
    this.#host = host
    if (isOnDemand) host.unref?.()
    this.#supervisor.started(this.#slot)
    this.#update({ phase: 'starting', error: undefined })
    host.ready().then(
      () => {
        if (this.#host !== host) return
        this.#isUploadDue = false
        this.#update({ phase: 'ready', hasBeenReady: true })
      },
      () => {
        // Nothing to do: either the broker was closed, or it crashed and `onFailure` handles that.
      },
    )
  }

  #registryIsAt({ schemaRegistry: plan, listeners }: BrokerSettings, port = 0): void {
    const schemaRegistry = plan && port !== 0 ? { ...plan, port } : undefined
    const registry = schemaRegistry && {
      advertised: [registryAddress(schemaRegistry, listeners).url],
      local: localRegistryUrls({ schemaRegistry, listeners }),
    }
    this.#update({ registry })
  }

  #crashed(error: Error): void {
    this.#host = undefined
    this.#lastFailure = error
    const { backup, join } = this.#settings ?? {}
    this.#isUploadDue = this.#status.hasBeenReady && !!backup?.restoreIfEmpty && !join?.length
    this.#update({ phase: 'crashed', error: error.message })
    this.#supervisor.recordCrash(this.#slot, error)
  }

  #update(change: Partial<BrokerStatus>): void {
    const last = this.#status.phase === 'stopping' && ({ phase: 'stopping' } as const)
    this.#status = { ...this.#status, ...change, ...last }
    this.#options.onStatus()
  }

  async #state(): Promise<NodeState> {
    const brokerId = this.#status.ids?.brokerId ?? -1
    const down = { brokerId, report: undefined }
    if (this.#status.phase === 'stopping' || this.#options.isHostClosing())
      return { ...down, trouble: 'it is shutting down' }
    if (this.#host === undefined)
      return { ...down, trouble: this.#supervisor.crashReason(this.#slot) ?? 'it is starting' }
    const state: NodeState = await waitAtMost(
      this.#host.state(),
      nodeClock,
      reportTimeoutMs,
      () => down,
    )
    const breaks = this.#supervisor.crashCount(this.#slot)
    const report = state.report && { ...state.report, breaks }
    const applicationProblem = this.#options.application?.problem
    return { ...state, brokerId, report, hasApplication: true, applicationProblem }
  }
}
