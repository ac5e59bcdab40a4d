// Cleans a disk that has missed erasures, because its broker had left the cluster or the disk is a
// snapshot. The erased names are unknown, so the replicas are copied again from their leaders.

import type { TaskScope } from '@klamm/base/env'
import { erasuresOf, haveSameErasures, lastErasureOf } from '../../metadata/image/erasures.ts'
import { type MetadataChanges, type MetadataImage, noLeader } from '../../metadata/index.ts'
import { replicaIdOf } from '../../partition/replica-id.ts'
import type { FileRewrites } from './file-rewrites.ts'
import type { PeriodicOptions } from './periodic-purge.ts'
import { ReplicaPurge } from './replica-purge.ts'

export interface MissedOptions extends PeriodicOptions {
  readonly incarnationId: string
}

const pauseMs = 1_000

export class MissedErasures {
  readonly name = 'missed erasures'
  readonly #options: MissedOptions
  readonly #files: FileRewrites
  readonly #scope: TaskScope
  readonly #hasPurged: (token: string) => boolean
  #isRegistered = false
  #isCleaning = false
  /** A disk that was empty after this erasure has nothing from before it. */
  #emptyAfter = 0

  constructor(
    options: MissedOptions,
    files: FileRewrites,
    scope: TaskScope,
    hasPurged: (token: string) => boolean,
  ) {
    this.#options = options
    this.#files = files
    this.#scope = scope
    this.#hasPurged = hasPurged
  }

  /** Must see each change before the partitions, which open their logs at the registration. */
  publish({ before, after }: MetadataChanges): void {
    const { brokerId, incarnationId, stores } = this.#options
    if (this.#scope.signal.aborted) return
    if (!this.#isRegistered) {
      if (after.cluster.broker(brokerId)?.incarnationId !== incarnationId) return
      this.#isRegistered = true
      if (stores.segments.endSequence === 0) this.#emptyAfter = lastErasureOf(after)
      this.#deleteLogs(after)
    } else if (haveSameErasures(before, after)) return
    if (this.#isCleaning || lastErasureOf(after) === stores.lastErasure) return
    this.#isCleaning = true
    this.#scope.spawn('clean up after erasures', signal => this.#clean(after, signal))
  }

  #missedTopicIds(image: MetadataImage): string[] {
    const known = Math.max(this.#options.stores.lastErasure, this.#emptyAfter)
    return [...erasuresOf(image)]
      .filter(([, { number, token }]) => number > known && !this.#hasPurged(token))
      .map(([topicId]) => topicId)
  }

  #deleteLogs(image: MetadataImage): void {
    const { brokerId, stores } = this.#options
    const { segments } = stores
    const missed = new Set(this.#missedTopicIds(image))
    // Damaged logs are replaced anyway, once their loss has been reported.
    if (missed.size === 0 || segments.lostTail !== undefined) return
    for (const id of segments.logIds()) {
      const { topicId, partitionIndex } = replicaIdOf(id)
      const partition = image.topics.partition(topicId, partitionIndex)
      if (!missed.has(topicId) || partition === undefined || segments.corruptLogs.has(id)) continue
      // The cluster may depend on this copy.
      const { leader, isr, elr } = partition
      if (leader === noLeader || [...isr, ...elr].includes(brokerId)) continue
      const deleted = segments.deleteLog(id)
      this.#scope.spawn('delete a log from before an erasure', () => deleted)
    }
  }

  async #clean(first: MetadataImage, signal: AbortSignal): Promise<void> {
    const { clock, log, stores } = this.#options
    for (
      let image = first;
      lastErasureOf(image) !== stores.lastErasure;
      image = this.#options.image()
    ) {
      const ids = this.#missedTopicIds(image)
      if (ids.length > 0) {
        const topics = ids.flatMap(id => image.topics.byId(id)?.name ?? [])
        do await clock.sleep(pauseMs, signal)
        while (!(await this.#purgeTables(topics, signal)))
        await this.#files.rewrite(topics, signal)
        log.info('purged the files from before an erasure', { topics })
      }
      await stores.setLastErasure(lastErasureOf(image))
    }
    this.#isCleaning = false
  }

  /** Resolves with false until the replicas of the job stores among the topics have caught up. */
  async #purgeTables(topics: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { brokerId, image, jobStores, partitions } = this.#options
    if (!partitions.mayUnfence) return false
    for (const { partition } of [...jobStores.replicas()]) {
      const { topicId, topicName, partitionIndex, log } = partition
      if (!topics.includes(topicName)) continue
      if (!image().topics.partition(topicId, partitionIndex)?.isr.includes(brokerId)) return false
      const replica = new ReplicaPurge(this.#options, partition, signal)
      if (!(await replica.purgeTable(log.logStartOffset))) return false
    }
    return true
  }
}
