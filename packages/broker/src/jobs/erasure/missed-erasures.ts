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
  /** The last erasure that needs no more work in this run, and the last one at the registration. */
  #handled = 0
  #atStart = 0
  /** The topics whose logs could not be replaced. With any, the disk is not recorded as clean. */
  readonly #kept = new Set<string>()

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
      this.#atStart = lastErasureOf(after)
      if (stores.segments.endSequence === 0) this.#handled = this.#atStart
      this.#deleteLogs(after)
    } else if (haveSameErasures(before, after)) return
    if (this.#isCleaning || lastErasureOf(after) === stores.lastErasure) return
    this.#isCleaning = true
    this.#scope.spawn('clean up after erasures', signal => this.#clean(after, signal))
  }

  #missedTopicIds(image: MetadataImage): string[] {
    const known = Math.max(this.#options.stores.lastErasure, this.#handled)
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
      if (leader === noLeader || [...isr, ...elr].includes(brokerId)) {
        this.#kept.add(topicId)
        continue
      }
      const deleted = segments.deleteLog(id)
      this.#scope.spawn('delete a log from before an erasure', () => deleted)
    }
  }

  async #clean(first: MetadataImage, signal: AbortSignal): Promise<void> {
    const { clock, log, stores } = this.#options
    let image = first
    do {
      const namesOf = (ids: Iterable<string>): string[] =>
        [...ids].flatMap(id => image.topics.byId(id)?.name ?? [])
      const ids = this.#missedTopicIds(image)
      this.#updateKept(image, ids)
      const kept = namesOf(this.#kept)
      if (kept.length > 0)
        log.warn('this broker may have missed an erasure; repeat it', { topics: kept })
      if (ids.length > 0) {
        do await clock.sleep(pauseMs, signal)
        while (!(await this.#purgeTables(namesOf(ids), signal)))
        await this.#files.rewrite(namesOf(ids), signal)
      }
      this.#handled = lastErasureOf(image)
      if (kept.length === 0) await stores.setLastErasure(this.#handled)
      image = this.#options.image()
    } while (lastErasureOf(image) !== this.#handled)
    this.#isCleaning = false
  }

  /** A running broker cannot replace its open logs. */
  #updateKept(image: MetadataImage, missed: readonly string[]): void {
    const local = new Set(this.#options.stores.segments.logIds().map(id => replicaIdOf(id).topicId))
    for (const [id, { number, token }] of erasuresOf(image)) {
      if (this.#hasPurged(token) || !local.has(id)) this.#kept.delete(id)
      else if (number > this.#atStart && missed.includes(id)) this.#kept.add(id)
    }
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
