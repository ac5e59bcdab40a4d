// The reconciliation loop of one MSK cluster. Each pass compares the desired state, which is stored
// in a `ClusterRecord`, with the running cluster. It then asks the provisioner to apply any
// difference.
//
// Applying is idempotent. So if the server or the brokers' supervisor process is killed, no special
// recovery is needed: the next pass repeats the unfinished work.

import type { Random } from '@klamm/base'
import { type Clock, type Logger, Notifier } from '@klamm/base/env'
import type { ProvisionedCluster, ProvisionSpec, ProvisionStatus } from '@klamm/provision'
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
  /** Creates the folder for the tiered records of the cluster that has this id. */
  readonly prepareObjects: (id: string) => Promise<unknown>
  /** Deletes the tiered records of the cluster that has this id. */
  readonly deleteObjects: (id: string) => Promise<void>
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
      for (let failures = 0; this.#exists;) {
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
   * Saves the highest broker id that has ever been used in this cluster. The current brokers do not
   * reveal that id, because a failed `apply` can use up ids for brokers that never appeared.
   */
  async #storeHighestBrokerId(): Promise<void> {
    const { highestId } = await this.provisioned.brokerIdUsage()
    if (highestId <= this.#record.highestBrokerId) return
    await this.#update(cluster => {
      cluster.highestBrokerId = highestId
    })
  }

  async #delete(): Promise<void> {
    const { store, deleteObjects } = this.#context
    await this.provisioned.destroy()
    const id = store.state.clusters.find(({ arn }) => arn === this.#arn)?.id
    if (id !== undefined) await deleteObjects(id)
    await store.update(draft => {
      draft.clusters = draft.clusters.filter(({ arn }) => arn !== this.#arn)
    })
  }

  /**
   * Reconciles the cluster while no operation is active: starts the cluster if it is stopped, rolls
   * back a failed operation, and applies changes to secrets and auto-scaling.
   */
  async #maintain(status: ProvisionStatus | undefined): Promise<void> {
    if (status !== undefined) await this.#syncRecordWithStatus(status)
    // A user may have started an operation during the `await` above. Leave that operation to
    // `#runOperation()`, which counts failures and gives up after `maxAttempts`. Calling `#apply()`
    // here would also run the operation, but a failure would not be counted.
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
   * Returns an error message if the current operation needs more unused broker ids than are left.
   * The check is repeated before every attempt, because even a failed attempt uses up ids.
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
    if (spec.backup !== undefined) await this.#context.prepareObjects(this.#record.id)
    await this.provisioned.apply(spec)
    this.#applied = json
    return true
  }

  /**
   * Copies the actual brokers and volume size into the stored `ClusterRecord`. Both can change
   * without a successful operation, for example when storage expands automatically.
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
 * Whether the ids of the running brokers differ from the ids in the `ClusterRecord`. `status` omits
 * stopped brokers, and a stopped broker must not be mistaken for a removed broker. So the ids are
 * compared only if the expected number of brokers is running.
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
