// Manages this broker's replicas of schedule topics, which hold delayed jobs until they are due.
// Each replica has an index of its jobs. All replicas share one store for these indexes, one timer
// and one queue of work, so an idle replica has no timer, task or file of its own.

import { present } from '@klamm/base'
import {
  LogThrottle,
  NextTurn,
  Notifier,
  type StorageEngine,
  StorageError,
  TaskScope,
} from '@klamm/base/env'
import type { BrokerLayers } from '../config/effective.ts'
import type { MetadataChanges, MetadataImage } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { ScheduleReport } from '../metrics/report.ts'
import type { Partition } from '../partition/partition.ts'
import type { Changes } from './core/layered-table.ts'
import { IndexMismatchError } from './core/schedule-index.ts'
import type { MoveServices } from './due-jobs.ts'
import { DueTimes } from './due-times.ts'
import { IndexStore, type IndexTable, scheduleFormat } from './index-store.ts'
import { LogIndexer } from './log-indexer.ts'
import { recordsPerStep, ScheduleReplica } from './schedule-replica.ts'
import { type Targets, targetsOf } from './targets.ts'

export interface SchedulesOptions extends Omit<MoveServices, 'warnings' | 'inFlight'> {
  readonly storage: StorageEngine
  readonly image: () => MetadataImage
  readonly layers: () => BrokerLayers
  /** Whether the broker has opened the replicas that the metadata assigns to it. */
  readonly hasReplicas: () => boolean
  readonly hasDiskSpace: () => boolean
  readonly onFailure: (error: unknown) => void
}

/**
 * The broker buffers updates to its delayed-job indexes in memory. It writes them to disk after
 * this many ms, or as soon as `storeThresholdChanges` updates are buffered.
 */
const storeIntervalMs = 2_000
const storeThresholdChanges = 7_000
/**
 * The pause between disk writes of the delayed-job indexes when the next write is urgent. A write
 * is urgent while many updates are buffered, or while a deleted index is being removed from disk.
 * The buffer can stay full after a write, because updates from uncommitted records must wait.
 */
const storeRetryMs = 10
const warningIntervalMs = 60_000

export class Schedules implements MetadataPublisher, AsyncDisposable {
  readonly name = 'schedules'
  readonly #options: SchedulesOptions
  readonly #services: MoveServices
  readonly #store: IndexStore
  readonly #scope: TaskScope
  /** This broker's replicas of schedule topics (topics of delayed jobs), keyed by log id. */
  readonly #replicas = new Map<string, ScheduleReplica>()
  /**
   * Caches the metadata of the topics that receive due jobs. The map key is the value of a schedule
   * topic's `klamm.schedule.target` config.
   */
  readonly #targets = new Map<string, Targets>()
  readonly #runnable = new Set<ScheduleReplica>()
  readonly #nextTurn: NextTurn
  /** When each replica's next delayed job is due. */
  readonly #dueTimes: DueTimes<ScheduleReplica>
  readonly #changeCount = { total: 0 }
  readonly #unstored = new Set<ScheduleReplica>()
  readonly #storeNow: Notifier
  #isStoring = false
  #hasDeletedStrays = false

  constructor(options: SchedulesOptions) {
    const { clock, storage, onFailure } = options
    this.#options = options
    const warnings = new LogThrottle(clock, warningIntervalMs)
    this.#services = { ...options, warnings, inFlight: { bytes: 0 } }
    this.#store = new IndexStore(storage, scheduleFormat)
    this.#scope = new TaskScope((_task, error) => onFailure(error))
    this.#nextTurn = new NextTurn(clock, () => this.#run())
    this.#dueTimes = new DueTimes(clock, replica => this.#wake(replica))
    this.#storeNow = new Notifier(clock)
  }

  /** Undefined unless the partition belongs to a schedule topic (a topic of delayed jobs). */
  replicaOf(partition: Partition): ScheduleReplica | undefined {
    return this.#replicas.get(partition.key)
  }

  /** Call when a replica is opened or removed, and when its config changes. */
  readonly onReplica = (partition: Partition, exists: boolean): void => {
    if (this.#scope.signal.aborted) return
    const replica = this.replicaOf(partition)
    const isScheduled = exists && partition.config.scheduleTarget !== undefined
    if (isScheduled && replica === undefined) this.#guarded(() => this.#open(partition), partition)
    if (isScheduled || replica === undefined) return
    this.#close(replica)
    this.#store.delete(partition.key)
    this.#storeLater()
  }

  leadershipChanged(partition: Partition): void {
    const replica = this.replicaOf(partition)
    if (replica !== undefined) this.#wake(replica)
  }

  /** Must be called after the partition manager has received the same changes. */
  publish({ topics, configs }: MetadataChanges): void {
    if (!this.#hasDeletedStrays && this.#options.hasReplicas()) {
      this.#hasDeletedStrays = true
      this.#guarded(() => this.#store.deleteOthers(logId => this.#replicas.has(logId)))
      this.#storeLater()
    }
    if (topics.length === 0 && configs.length === 0) return
    this.#targets.clear()
    for (const replica of this.#replicas.values()) {
      if (replica.indexer.index.counts.blocked > 0) this.#wake(replica)
    }
  }

  /**
   * One entry for each partition of a schedule topic (a topic of delayed jobs) that this broker
   * leads.
   */
  report(): ScheduleReport[] {
    return [...this.#replicas.keys()].flatMap(logId => this.#replicas.get(logId)?.report() ?? [])
  }

  /**
   * Stops without writing the buffered index changes to disk. Nothing is lost, because the next
   * start indexes those records again from the log.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#dueTimes.stop()
    for (const replica of [...this.#replicas.values()]) this.#close(replica)
    await this.#scope[Symbol.asyncDispose]()
    await this.#store[Symbol.asyncDispose]()
  }

  #open(partition: Partition): void {
    const replica: ScheduleReplica = new ScheduleReplica({
      ...this.#services,
      partition,
      indexer: new LogIndexer(partition, this.#store, this.#changeCount),
      targets: () => this.#targetsOf(partition),
      wake: () => this.#wake(replica),
      onError: error => {
        if (this.#isOpen(replica)) this.#handleError(error)
      },
      release: owned => this.#scope.spawn('stop moving', async () => owned[Symbol.asyncDispose]()),
    })
    this.#replicas.set(partition.key, replica)
    partition.schedule = replica
    this.#wake(replica)
  }

  #close(replica: ScheduleReplica): void {
    this.#replicas.delete(replica.partition.key)
    replica.partition.schedule = undefined
    for (const each of [this.#runnable, this.#unstored]) each.delete(replica)
    this.#dueTimes.set(replica, undefined)
    replica.close()
  }

  #isOpen(replica: ScheduleReplica): boolean {
    return this.replicaOf(replica.partition) === replica
  }

  #targetsOf({ config }: Partition): Targets {
    const queue = present(config.scheduleTarget, 'the schedule topic has no target topic')
    let targets = this.#targets.get(queue)
    if (targets === undefined) {
      targets = targetsOf(queue, this.#options.image(), this.#options.layers())
      this.#targets.set(queue, targets)
    }
    return targets
  }

  #wake(replica: ScheduleReplica): void {
    if (!this.#isOpen(replica)) return
    this.#runnable.add(replica)
    this.#nextTurn.schedule()
  }

  /**
   * Calls `step` on each runnable replica, and yields to the event loop after a bounded amount of
   * work.
   */
  #run(): void {
    let work = 0
    this.#dueTimes.noteTime()
    for (const replica of [...this.#runnable]) {
      if (work >= recordsPerStep) break
      if (!this.#runnable.delete(replica)) continue
      try {
        const step = replica.step()
        work += 1 + step.work
        this.#afterStep(replica, step.nextMs)
      } catch (error) {
        // A read that finds the log corrupt handles the corruption, closes the replica and then
        // throws. So an error from a closed replica needs no further handling.
        if (this.#isOpen(replica)) this.#handleError(error)
      }
    }
    if (this.#runnable.size > 0) this.#nextTurn.schedule()
  }

  #afterStep(replica: ScheduleReplica, nextMs: number | undefined): void {
    if (replica.indexer.hasUnstoredChanges) this.#unstored.add(replica)
    this.#storeLater()
    this.#dueTimes.set(replica, nextMs)
  }

  #storeLater(): void {
    if (this.#changeCount.total >= storeThresholdChanges) this.#storeNow.notify()
    if (this.#isStoring || (this.#unstored.size === 0 && !this.#store.needsCommit)) return
    this.#isStoring = true
    this.#scope.spawn('store the schedule index', async signal => {
      const { clock, hasDiskSpace } = this.#options
      while (this.#unstored.size > 0 || this.#store.needsCommit) {
        const isUrgent = this.#changeCount.total >= storeThresholdChanges || this.#store.needsCommit
        if (isUrgent) await clock.sleep(storeRetryMs, signal)
        else await this.#storeNow.wait(storeIntervalMs, signal)
        // Check free space first: a storage commit that fails on a full disk stops the broker.
        if (hasDiskSpace() || this.#replicas.size === 0) await this.#storeChanges()
      }
      this.#isStoring = false
    })
  }

  async #storeChanges(): Promise<void> {
    const changed = new Map<IndexTable, Changes>()
    const replicas: ScheduleReplica[] = []
    try {
      for (const replica of this.#unstored) {
        const taken = replica.indexer.takeChanges()
        if (taken === undefined) continue
        changed.set(...taken)
        replicas.push(replica)
      }
      if (changed.size > 0 || this.#store.needsCommit) await this.#store.commit(changed)
    } catch (error) {
      if (!isCorruption(error)) throw error
      this.#handleError(error)
      return
    }
    for (const { indexer } of replicas) indexer.stored()
    for (const replica of this.#unstored) {
      if (!replica.indexer.hasUnstoredChanges) this.#unstored.delete(replica)
    }
    for (const replica of replicas) if (!replica.indexer.isCurrent) this.#wake(replica)
  }

  #guarded(work: () => void, opening?: Partition): void {
    try {
      work()
    } catch (error) {
      this.#handleError(error, opening)
    }
  }

  /**
   * Handles an error from a replica. Any error other than corruption is fatal. If one partition's
   * delayed-job index is corrupt, rebuilds all the indexes, because they share one store.
   */
  #handleError(error: unknown, opening?: Partition): void {
    if (!isCorruption(error)) {
      this.#options.onFailure(error)
      return
    }
    this.#options.log.warn('the schedule index is corrupt; rebuilding it from the logs', { error })
    const replicas = [...this.#replicas.values()]
    for (const replica of replicas) this.#close(replica)
    this.#store.discard()
    for (const { partition } of replicas) this.#open(partition)
    if (opening !== undefined) this.#open(opening)
    this.#storeLater()
  }
}

function isCorruption(error: unknown): boolean {
  if (error instanceof IndexMismatchError) return true
  return error instanceof StorageError && error.code === 'corrupt'
}
