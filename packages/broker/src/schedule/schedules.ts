// Manages this broker's replicas of schedule topics, which hold delayed jobs until they are due.
// Each replica has an index of its jobs.

import { present } from '@klamm/base'
import { LogThrottle } from '@klamm/base/env'
import type { BrokerLayers } from '../config/effective.ts'
import { type IndexStore, scheduleFormat } from '../log-index/index-store.ts'
import { IndexedReplicas, type IndexServices } from '../log-index/indexed-replicas.ts'
import { isInbox } from '../metadata/image/inboxes.ts'
import type { MetadataChanges, MetadataImage } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { ScheduleReport } from '../metrics/report.ts'
import type { Partition } from '../partition/partition.ts'
import type { MoveServices } from './due-jobs.ts'
import type { InboxServices } from './inbox.ts'
import { LogIndexer } from './log-indexer.ts'
import { recordsPerStep, ScheduleReplica } from './schedule-replica.ts'
import { type Targets, targetsOf } from './targets.ts'

export interface SchedulesOptions
  extends IndexServices,
    Omit<MoveServices, 'warnings' | 'inFlight' | keyof IndexServices> {
  readonly feedOf: InboxServices['feedOf']
  readonly image: () => MetadataImage
  readonly layers: () => BrokerLayers
}

/** The updates of the indexes are written to disk at once when this many are buffered. */
const storeThresholdChanges = 7_000
const warningIntervalMs = 60_000
/** Two entries with the longest id, in pages that are half full. */
const fileBytesPerJob = 400

export class Schedules implements MetadataPublisher, AsyncDisposable {
  readonly name = 'schedules'
  readonly #options: SchedulesOptions
  readonly #services: MoveServices & InboxServices
  readonly #replicas: IndexedReplicas<ScheduleReplica, string>
  /**
   * Caches the metadata of the topics that receive due jobs. The map key is the value of a schedule
   * topic's `klamm.schedule.target` config.
   */
  readonly #targets = new Map<string, Targets>()
  readonly #changeCount = { total: 0 }

  constructor(options: SchedulesOptions) {
    this.#options = options
    const warnings = new LogThrottle(options.clock, warningIntervalMs)
    this.#services = { ...options, warnings, inFlight: { bytes: 0 } }
    this.#replicas = new IndexedReplicas(options, {
      name: 'the schedule index',
      format: scheduleFormat,
      workPerTurn: recordsPerStep,
      open: (partition, store) => this.#open(partition, store),
      close(replica) {
        replica.partition.hooks.schedule = undefined
        replica.close()
      },
      indexOf: replica => replica.indexer,
      step: replica => {
        const { work, nextMs } = replica.step()
        this.#replicas.changed(replica)
        this.#replicas.dueTimes.set(replica, nextMs)
        return 1 + work
      },
      isUrgent: () => this.#changeCount.total >= storeThresholdChanges,
      onStored: replicas => {
        for (const replica of replicas) if (!replica.indexer.isCurrent) this.#replicas.wake(replica)
      },
    })
  }

  /** Undefined unless the partition belongs to a schedule topic (a topic of delayed jobs). */
  replicaOf(partition: Partition): ScheduleReplica | undefined {
    return this.#replicas.of(partition)
  }

  replicas(): Iterable<ScheduleReplica> {
    return this.#replicas.all()
  }

  /** About the size of a new file with the indexes. */
  get fileBytes(): number {
    const counts = [...this.replicas()].map(({ indexer }) => indexer.index.counts.jobs)
    return counts.reduce((sum, count) => sum + count * fileBytesPerJob, 0)
  }

  /** See `IndexedReplicas.rewriteFile`. */
  rewriteFile(hasRoom: () => boolean, signal: AbortSignal): Promise<boolean> {
    return this.#replicas.rewriteFile(hasRoom, signal)
  }

  /** Call after a test has made the wall clock jump. */
  timeSkipped(): void {
    for (const replica of this.replicas()) this.#replicas.wake(replica)
  }

  /** Call when a replica is opened or removed, and when its config changes. */
  readonly onReplica = (partition: Partition, exists: boolean): void => {
    this.#replicas.set(partition, exists && partition.config.scheduleTarget !== undefined)
  }

  leadershipChanged(partition: Partition): void {
    this.#replicas.wake(this.replicaOf(partition))
  }

  /** Must be called after the partition manager has received the same changes. */
  publish({ topics, configs }: MetadataChanges): void {
    this.#replicas.deleteStrays()
    if (topics.length === 0 && configs.length === 0) return
    this.#targets.clear()
    for (const replica of this.#replicas.all()) {
      const { jobs, cron, blocked } = replica.indexer.index.counts
      // The topic may have become an inbox.
      const mayMove = jobs > cron && configs.length > 0
      if (blocked > 0 || mayMove) this.#replicas.wake(replica)
    }
  }

  /**
   * One entry for each partition of a schedule topic (a topic of delayed jobs) that this broker
   * leads.
   */
  report(): ScheduleReport[] {
    // A report that finds the index corrupt replaces all replicas.
    const partitions = [...this.#replicas.all()].map(({ partition }) => partition)
    return partitions.flatMap(partition => this.replicaOf(partition)?.report() ?? [])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#replicas[Symbol.asyncDispose]()
  }

  #open(partition: Partition, store: IndexStore): ScheduleReplica {
    const replicas = this.#replicas
    const replica: ScheduleReplica = new ScheduleReplica({
      ...this.#services,
      partition,
      indexer: new LogIndexer(partition, store, this.#changeCount),
      targets: () => this.#targetsOf(partition),
      isInbox: () => isInbox(this.#options.image(), partition.topicName),
      wake: () => replicas.wake(replica),
      onError: error => {
        if (replicas.isOpen(replica)) replicas.handleError(error)
      },
      release: owned => replicas.release(owned),
    })
    partition.hooks.schedule = replica
    return replica
  }

  #targetsOf({ config }: Partition): Targets {
    const queue = present(config.scheduleTarget, 'the schedule topic has no target topic')
    return this.#targets.getOrInsertComputed(queue, () =>
      targetsOf(queue, this.#options.image(), this.#options.layers()),
    )
  }
}
