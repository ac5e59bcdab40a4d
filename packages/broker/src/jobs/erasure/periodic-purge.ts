// Limits how long the jobs that a user has removed stay on this broker's disk. Leaders delete the
// old log, and each broker then rewrites the files that have it. Without a removal, nothing is
// copied.

import { StorageError, type TaskScope } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { hasRequiredLevels } from '../../metadata/records/features.ts'
import { limitLogAge } from '../rules/erasing.ts'
import { readMeta } from '../state/meta.ts'
import type { StoreReplica } from '../store-replica.ts'
import { Rows } from '../table/core/rows.ts'
import type { FileRewrites, RewriteServices } from './file-rewrites.ts'
import { topicsOfQueue } from './queue-topics.ts'
import { ReplicaPurge } from './replica-purge.ts'

export interface PeriodicOptions extends RewriteServices {
  readonly brokerId: number
  /** klamm.queue.purge.interval.ms */
  readonly intervalMs: () => number
}

/** A schedule topic answers a producer's retry from its records, so recent ones must stay. */
const retriedWithinMs = 3_600_000
/** The part of an interval that a store may need to delete its old log. */
const deletionShare = 0.25
/** Its multiples spread the brokers evenly over an interval, however many there are. */
const goldenRatio = 0.618034

export class PeriodicPurge {
  readonly #options: PeriodicOptions
  readonly #files: FileRewrites
  /** The last of this broker's times at which it has looked for removals. */
  #checkedMs: number | undefined
  #isRewriting = false

  constructor(options: PeriodicOptions, files: FileRewrites) {
    this.#options = options
    this.#files = files
  }

  /** Call now and then. A rewrite runs in `scope`, so that a blocked one holds up no later call. */
  async check(scope: TaskScope): Promise<void> {
    const { clock, image, partitions } = this.#options
    const intervalMs = this.#options.intervalMs()
    // A test that moves the clock does not ask for this.
    if (intervalMs === 0 || !partitions.mayUnfence || clock.skippedMs?.()) return
    if (!hasRequiredLevels(image())) return
    await this.#limitLogAges(intervalMs, scope.signal)
    if (this.#isRewriting) return
    this.#isRewriting = true
    scope.spawn('purge removed jobs from the files', async signal => {
      await this.#rewriteIfDue(intervalMs, signal)
      this.#isRewriting = false
    })
  }

  async #rewriteIfDue(intervalMs: number, signal: AbortSignal): Promise<void> {
    const { brokerId, clock, image, stores } = this.#options
    const nowMs = Math.floor(clock.wallMs())
    const phaseMs = Math.floor(((brokerId * goldenRatio) % 1) * intervalMs)
    const dueMs = nowMs - ((nowMs + phaseMs) % intervalMs)
    const { rewrittenAtMs = 0 } = stores
    // A time far in the future is from a clock that was ahead.
    const lastMs = rewrittenAtMs > nowMs + intervalMs ? 0 : rewrittenAtMs
    if (lastMs >= dueMs || this.#checkedMs === dueMs) return
    this.#checkedMs = dueMs
    const queues = await this.#agedSince(lastMs - deletionShare * intervalMs, signal)
    if (queues.size === 0) return
    await this.#purgeSchedules(nowMs - retriedWithinMs, signal)
    await this.#files.rewrite(
      [...queues].flatMap(queue => topicsOfQueue(image(), queue)),
      signal,
    )
    await stores.setRewrittenAt(nowMs)
  }

  async #agedSince(sinceMs: number, signal: AbortSignal): Promise<Set<string>> {
    const queues = new Set<string>()
    const { jobStores, pacer } = this.#options
    for (const { partition } of [...jobStores.replicas()]) {
      await pacer.turn(signal)
      const tree = jobStores.replicaOf(partition)?.table.tree
      try {
        const agedAt = tree && readMeta(new Rows(tree))?.agedAt
        if (agedAt !== undefined && agedAt > sinceMs) queues.add(partition.topicName)
      } catch (error) {
        // The table may have removals, and the rewrite handles its damage.
        if (!(error instanceof StorageError)) throw error
        queues.add(partition.topicName)
      } finally {
        jobStores.trimCache()
      }
    }
    return queues
  }

  async #limitLogAges(intervalMs: number, signal: AbortSignal): Promise<void> {
    const { jobStores, pacer } = this.#options
    for (const replica of [...jobStores.replicas()].filter(hasRemovals)) {
      await pacer.turn(signal)
      const leader = replica.leading?.leader
      if (leader?.isReady !== true || leader.writeError() !== undefined) continue
      try {
        leader.change(store => limitLogAge(store, replica.partition.log.logEndOffset, intervalMs))
      } catch (error) {
        // A leader has reported its error already.
        if (!(error instanceof KafkaError)) throw error
      }
    }
  }

  /** Compaction may take two weeks to apply a tombstone that comes last in a log. */
  async #purgeSchedules(beforeMs: number, signal: AbortSignal): Promise<void> {
    for (const { partition } of [...this.#options.schedules.replicas()]) {
      const untilMs = beforeMs - partition.config.minCompactionLagMs
      const replica = new ReplicaPurge(this.#options, partition, signal)
      await replica.dropSuperseded(partition.lastStableOffset, each => each.timestamp < untilMs)
    }
  }
}

function hasRemovals({ leading }: StoreReplica): boolean {
  const meta = leading?.leader.store.meta
  return (meta?.aging ?? meta?.hasRemoved) !== undefined
}
