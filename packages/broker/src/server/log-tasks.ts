// The broker's background log maintenance: scrubbing for corruption, retention, compaction,
// reclaiming disk space, and regrouping small batches.

import type { Random } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import { type Cleaner, inlineCleaner } from '../compaction/cleaner.ts'
import { type CompactionSettings, CompactionTask } from '../compaction/compaction-task.ts'
import { type BrokerLayers, brokerValue, configuredValue } from '../config/effective.ts'
import { isTrue, numberOf } from '../config/topic-config.ts'
import type { PartitionManager } from '../partition/partition-manager.ts'
import type { ProducerMemory } from '../partition/producer-memory.ts'
import { Scrub } from '../partition/scrub.ts'
import { RegroupTask } from '../retention/regroup-task.ts'
import { type NeededFrom, Retention } from '../retention/retention-task.ts'
import type { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import { ReclaimTask } from '../storage/segments/reclaim-task.ts'
import type { SegmentStore } from '../storage/segments/segment-store.ts'

export interface LogTasksOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  readonly random: Random
  readonly log: Logger
  readonly partitions: PartitionManager
  readonly store: SegmentStore
  readonly disk: DiskMonitor
  /** This broker's current configs. */
  readonly layers: () => BrokerLayers
  readonly producerMemory: ProducerMemory
  readonly neededFrom: NeededFrom
  /** The size of compaction's map of keys, unless log.cleaner.dedupe.buffer.size is set. */
  readonly compactionKeyBytes: number
  /** Does the CPU work of log compaction. By default that work runs on the event loop. */
  readonly cleaner: Cleaner | undefined
  readonly onFailure: (error: unknown) => void
}

/** The retention check interval while the disk is full and producers are blocked, in ms. */
const fullCheckIntervalMs = 10_000

/** Starts all tasks. Disposing of the result stops them. */
export function startLogTasks(options: LogTasksOptions): AsyncDisposable {
  const { layers, store, disk, random, cleaner = inlineCleaner, ...rest } = options
  const { producerMemory, neededFrom, compactionKeyBytes, ...common } = rest
  const text = (name: string): string => brokerValue(name, layers()) ?? ''
  const number = (name: string): number => numberOf(text(name))
  const checkIntervalMs = (): number => {
    const longestMs = disk.isFull ? fullCheckIntervalMs : Number.POSITIVE_INFINITY
    return Math.min(number('log.retention.check.interval.ms'), longestMs)
  }
  const settings = (): CompactionSettings => ({
    // Compaction needs free space: it writes new batches before the old ones are reclaimed.
    isEnabled: isTrue(text('log.cleaner.enable')) && disk.rejection('follower') === undefined,
    backoffMs: number('log.cleaner.backoff.ms'),
    keyBytes: numberOf(
      configuredValue('log.cleaner.dedupe.buffer.size', layers()) ?? `${compactionKeyBytes}`,
    ),
    maxBytesPerSecond: number('log.cleaner.io.max.bytes.per.second'),
  })
  const availableBytes = (): number | undefined => (disk.isFull ? disk.freeBytes : undefined)
  const tasks = new AsyncDisposableStack()
  tasks.use(Scrub.start(common))
  const producerExpirationMs = (): number => number('producer.id.expiration.ms')
  tasks.use(
    Retention.start({
      ...common,
      checkIntervalMs,
      producerExpirationMs,
      producerMemory,
      neededFrom,
    }),
  )
  tasks.use(ReclaimTask.start({ ...common, random, store, availableBytes }))
  tasks.use(CompactionTask.start({ ...common, cleaner, settings }))
  const isEnabled = (): boolean => isTrue(text('klamm.regroup.enable'))
  if (store.isOnDisk) tasks.use(RegroupTask.start({ ...common, store, disk, isEnabled }))
  return tasks
}
