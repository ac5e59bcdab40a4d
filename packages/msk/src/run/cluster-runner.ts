// Runs the reconciliation loop that makes one provisioned cluster match its stored record. Each
// pass of the loop starts from the record and the provisioner's status, and `apply` is idempotent.
// So no special recovery is needed after the server or supervisor is killed: the next pass repeats
// the unfinished work.

import type { Random } from '@klamm/base'
import { type Clock, type Logger, Notifier } from '@klamm/base/env'
import type { ProvisionedCluster, ProvisionSpec, ProvisionStatus } from '@klamm/cluster/provision'
import type { StateStore } from '../home/state-store.ts'
import { activeOperation, beginOperation, endOperation, setBrokers } from '../model/operations.ts'
import { brokerIdShortage } from '../model/ports.ts'
import { type ClusterRecord, clusterOf, type State } from '../model/state.ts'

export type Provisioned = Pick<
  ProvisionedCluster,
  'status' | 'brokerIdUsage' | 'apply' | 'restartBroker' | 'topicRequest' | 'stop' | 'destroy'
>

export interface RunnerContext {
  readonly store: StateStore
  readonly specOf: (state: State, cluster: ClusterRecord) => ProvisionSpec
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
}

/**
 * The interval between reconciliation passes, in ms. It doubles with each consecutive failure, up
 * to `maxRetryMs`.
 */
const intervalMs = 1_000
const maxRetryMs = 30_000

/**
 * An operation fails after this many attempts. Retrying lets an operation complete even if the
 * supervisor is killed during an attempt.
 */
const maxAttempts = 3

export class ClusterRunner {
  readonly provisioned: Provisioned
  /** Whether all brokers run with the stored settings. */
  isHealthy = false
  /** The error message of the last reconciliation pass, if that pass failed. */
  problem: string | undefined
  readonly #arn: string
  readonly #context: RunnerContext
  readonly #notifier: Notifier
  /** The provisioning spec that the running cluster is known to match, as JSON. */
  #applied: string | undefined
  /** Set while a caller of `reconcile()` waits for the next pass. Resolves when that pass ends. */
  #next: PromiseWithResolvers<void> | undefined
  #hasEnded = false
  /** The number of failed attempts to apply the active operation. */
  #attempts = 0

  constructor(arn: string, provisioned: Provisioned, context: RunnerContext) {
    this.#arn = arn
    this.provisioned = provisioned
    this.#context = context
    this.#notifier = new Notifier(context.clock)
  }

  /**
   * Starts a reconciliation pass as soon as possible, and resolves when that pass has ended. Never
   * rejects.
   */
  async reconcile(): Promise<void> {
    if (this.#hasEnded) return
    this.#next ??= Promise.withResolvers()
    this.#notifier.notify()
    await this.#next.promise
  }

  /**
   * Runs the reconciliation loop, and resolves when the cluster has been deleted. Rejects if
   * `signal` aborts, which is checked only between passes.
   */
  async run(signal: AbortSignal): Promise<void> {
    try {
      for (let failures = 0; this.#exists; ) {
        const delayMs = Math.min(intervalMs * 2 ** failures, maxRetryMs)
        if (this.#next === undefined) await this.#notifier.wait(delayMs, signal)
        signal.throwIfAborted()
        const waiting = this.#next
        this.#next = undefined
        failures = (await this.#tryPass()) ? 0 : failures + 1
        waiting?.resolve()
      }
    } finally {
      this.#hasEnded = true
      this.#next?.resolve()
    }
  }

  get #exists(): boolean {
    return this.#context.store.state.clusters.some(({ arn }) => arn === this.#arn)
  }

  get #record(): ClusterRecord {
    return clusterOf(this.#context.store.state, this.#arn)
  }

  async #tryPass(): Promise<boolean> {
    try {
      await this.#pass()
      this.problem = undefined
      return true
    } catch (error) {
      this.isHealthy = false
      this.problem = messageOf(error)
      this.#context.log.warn('provisioning failed', { cluster: this.#arn, reason: this.problem })
      return false
    }
  }

  async #pass(): Promise<void> {
    const { phase } = this.#record
    if (phase === 'DELETING') await this.#delete()
    else if (phase === 'FAILED') await this.provisioned.stop()
    else {
      const status = await this.provisioned.status()
      if (status?.pid === undefined || ['STOPPED', 'FAILED'].includes(status.state)) {
        this.#applied = undefined
        this.isHealthy = false
      }
      if (this.#applied === undefined) await this.#storeHighestBrokerId()
      if (activeOperation(this.#record) === undefined) await this.#maintain(status)
      else await this.#runOperation()
    }
  }

  /**
   * Stores the highest broker id that the provisioner has used. A failed `apply` may have consumed
   * ids for brokers that the provisioner's status never listed.
   */
  async #storeHighestBrokerId(): Promise<void> {
    const { highestId } = await this.provisioned.brokerIdUsage()
    if (highestId <= this.#record.highestBrokerId) return
    await this.#update(cluster => {
      cluster.highestBrokerId = highestId
    })
  }

  async #delete(): Promise<void> {
    await this.provisioned.destroy()
    await this.#context.store.update(draft => {
      draft.clusters = draft.clusters.filter(({ arn }) => arn !== this.#arn)
    })
  }

  /**
   * Reconciles the cluster while no operation is active: starts the cluster if it is stopped, rolls
   * back a failed operation, and applies changes to secrets and auto-scaling.
   */
  async #maintain(status: ProvisionStatus | undefined): Promise<void> {
    if (status !== undefined) await this.#syncRecordWithStatus(status)
    // If an operation has started in the meantime, do not apply it here. The next pass applies it
    // in `#runOperation()`, which counts failed attempts.
    if (activeOperation(this.#record) !== undefined) return
    const hasApplied = await this.#apply()
    this.isHealthy = hasApplied || status?.state !== 'HEALING'
  }

  async #runOperation(): Promise<void> {
    const { state, rebootBrokerId } = activeOperation(this.#record) ?? {}
    if (state === 'pending') {
      await this.#update(cluster => {
        const operation = activeOperation(cluster)
        if (operation !== undefined) operation.state = 'running'
      })
    }
    const shortage = await this.#brokerIdShortage()
    if (shortage !== undefined) {
      const error = this.problem ? `${this.problem}; cannot retry: ${shortage}` : shortage
      this.isHealthy = false
      this.#attempts = 0
      await this.#update((cluster, nowMs) => endOperation(cluster, nowMs, error))
      return
    }
    let status: ProvisionStatus | undefined
    try {
      await this.#apply()
      if (rebootBrokerId !== undefined) await this.provisioned.restartBroker(rebootBrokerId)
      status = await this.provisioned.status()
    } catch (error) {
      this.isHealthy = false
      this.#attempts += 1
      if (this.#attempts >= maxAttempts) {
        await this.#update((cluster, nowMs) => endOperation(cluster, nowMs, messageOf(error)))
        this.#attempts = 0
      }
      throw error
    }
    this.isHealthy = true
    this.#attempts = 0
    await this.#update((cluster, nowMs) => {
      endOperation(cluster, nowMs)
      if (status !== undefined && hasDifferentBrokers(cluster, status)) {
        setBrokers(cluster, status.brokers, nowMs)
      }
    })
  }

  /**
   * Returns an error message if too few broker ids are left for the active operation. Called before
   * each attempt, because a failed attempt consumes ids.
   */
  async #brokerIdShortage(): Promise<string | undefined> {
    const wanted = activeOperation(this.#record)?.target.numberOfBrokerNodes
    if (wanted === undefined) return undefined
    const { count, highestId } = await this.provisioned.brokerIdUsage()
    return brokerIdShortage(highestId, wanted - count)
  }

  /** Applies the cluster's spec. Returns false if that spec was already applied. */
  async #apply(): Promise<boolean> {
    const spec = this.#context.specOf(this.#context.store.state, this.#record)
    const json = JSON.stringify(spec)
    if (json === this.#applied) return false
    this.#applied = undefined
    await this.provisioned.apply(spec)
    this.#applied = json
    return true
  }

  /**
   * Updates the cluster's stored record if its brokers or volume size have changed other than
   * through a completed operation, for example through an automatic storage expansion.
   */
  async #syncRecordWithStatus(status: ProvisionStatus): Promise<void> {
    const expanded = Math.ceil((status.expandedBytes ?? 0) / 2 ** 30)
    // A failed operation may already have enlarged the volumes. Volumes never shrink, so the stored
    // cluster description must be updated to the larger size.
    const volumeSize = Math.max(expanded, Number.parseInt(status.spec?.storage.size ?? '0', 10))
    const hasGrown = (cluster: ClusterRecord) => volumeSize > cluster.settings.volumeSize
    if (!hasGrown(this.#record) && !hasDifferentBrokers(this.#record, status)) return
    await this.#update((cluster, nowMs) => {
      if (activeOperation(cluster) !== undefined) return
      if (hasDifferentBrokers(cluster, status)) setBrokers(cluster, status.brokers, nowMs)
      if (!hasGrown(cluster)) return
      const isAutomatic = volumeSize === expanded
      const change = { type: 'UPDATE_BROKER_STORAGE', target: { volumeSize }, isAutomatic }
      beginOperation(cluster, change, nowMs, this.#context.random)
      endOperation(cluster, nowMs)
    })
  }

  #update(change: (cluster: ClusterRecord, nowMs: number) => void): Promise<void> {
    const { store, clock } = this.#context
    return store.update(draft => change(clusterOf(draft, this.#arn), clock.wallMs()))
  }
}

/**
 * Whether the provisioner's status lists different brokers than the cluster's record. The status
 * omits brokers that are not running, so this returns false unless the status lists the expected
 * number of brokers.
 */
function hasDifferentBrokers(
  { brokers, settings }: ClusterRecord,
  status: ProvisionStatus,
): boolean {
  if (status.brokers.length !== settings.numberOfBrokerNodes) return false
  const idsOf = (list: readonly { brokerId: number }[]) => list.map(each => each.brokerId).join()
  return idsOf(brokers) !== idsOf(status.brokers)
}

function messageOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).slice(0, 1_000)
}
