// Replaces the files of a broker that can hold the bytes of a deleted job: those of the job tables,
// the schedule index and the segments with their journals. Concurrent callers share the work.

import { type Logger, Notifier, type StorageEngine, StorageError } from '@klamm/base/env'
import { replicaIdOf } from '../../partition/replica-id.ts'
import type { BrokerStores } from '../../storage/broker-stores.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import { stepBytes } from '../../storage/segments/reclaimer.ts'
import { type PurgeServices, recheckMs } from './replica-purge.ts'

export interface RewriteServices extends PurgeServices {
  readonly stores: Pick<
    BrokerStores,
    'segments' | 'rewrittenAtMs' | 'setRewrittenAt' | 'lastErasure' | 'setLastErasure'
  >
  readonly storage: StorageEngine
  readonly disk: Pick<DiskMonitor, 'headroomBytes'>
  readonly log: Logger
}

/** The pause after a full disk or an I/O error has ended an attempt. */
const retryMs = 30_000
/** A rewrite that has moved nothing for this long has met a file that it cannot read. */
const stuckMs = 30_000

export class FileRewrites {
  waitsFor = ''
  readonly #services: RewriteServices
  readonly #ended: Notifier
  /** The numbers of the last rewrite that has begun, and of the last one that has succeeded. */
  #begun = 0
  #completed = 0
  /** The topics of each call that has not ended. */
  readonly #wanted = new Set<{ readonly topics: readonly string[] }>()
  #isRunning = false
  #warnedAt = 0

  constructor(services: RewriteServices) {
    this.#services = services
    this.#ended = new Notifier(services.clock)
  }

  /** Resolves when no file has anything that was deleted from the topics before the call. */
  async rewrite(topics: readonly string[], signal: AbortSignal): Promise<void> {
    const call = { topics }
    this.#wanted.add(call)
    try {
      await this.#joinOrRun(signal)
    } finally {
      this.#wanted.delete(call)
    }
  }

  async #joinOrRun(signal: AbortSignal): Promise<void> {
    const needed = this.#begun + 1
    while (this.#isRunning && this.#completed < needed) await this.#ended.wait(undefined, signal)
    if (this.#completed >= needed) return
    this.#isRunning = true
    this.#begun += 1
    try {
      await this.#rewriteIndexes(signal)
      await this.#rewriteSegments(signal)
      this.#completed = this.#begun
    } finally {
      this.#isRunning = false
      this.#ended.notify()
    }
  }

  async #rewriteIndexes(signal: AbortSignal): Promise<void> {
    const { clock, disk, jobStores, schedules } = this.#services
    for (const indexes of [jobStores, schedules]) {
      for (;;) {
        let fits = indexes.fileBytes < disk.headroomBytes
        const hasRoom = (): boolean => {
          fits = disk.headroomBytes > 0
          return fits
        }
        this.waitsFor = `the rewriting of the file of its ${indexes.name}`
        if (fits && (await indexes.rewriteFile(hasRoom, signal))) break
        await (fits ? clock.sleep(recheckMs, signal) : this.#blocked('free disk space', signal))
      }
    }
  }

  async #rewriteSegments(signal: AbortSignal): Promise<void> {
    const { clock, pacer, disk, stores } = this.#services
    const { segments } = stores
    const topics = new Set([...this.#wanted].flatMap(call => call.topics))
    const isChosen = (logId: string): boolean => {
      const topic = this.#services.image().topics.byId(replicaIdOf(logId).topicId)
      // A deleted topic may have been the queue, or one that has sent it jobs.
      return topic === undefined || topics.has(topic.name)
    }
    let [movedMs, appendedBytes] = [clock.monotonicMs(), segments.appendedBytes]
    for await (const { left, waitsFor } of segments.rewrite(isChosen, () => disk.headroomBytes)) {
      // A moved batch is read, written and flushed.
      pacer.charge(3 * Math.min(stepBytes, segments.appendedBytes - appendedBytes))
      this.waitsFor = `the rewriting of its segment files (${left} left)`
      if (waitsFor === 'space') await this.#blocked('free disk space', signal)
      if (waitsFor !== 'files') movedMs = clock.monotonicMs()
      else if (clock.monotonicMs() - movedMs < stuckMs) await clock.sleep(recheckMs, signal)
      else {
        const advice = 'a damaged file is kept until a restart'
        await this.#blocked(`${this.waitsFor}, which is stuck; ${advice}`, signal)
      }
      await pacer.turn(signal)
      appendedBytes = segments.appendedBytes
    }
    await this.#removeKeptFiles(signal)
  }

  async #removeKeptFiles(signal: AbortSignal): Promise<void> {
    for (;;) {
      try {
        return await this.#services.storage.removeKeptFiles?.()
      } catch (error) {
        if (!(error instanceof StorageError)) throw error
        await this.#blocked(`its disk: ${error.message}`, signal)
      }
    }
  }

  /** Warns once for each rewrite, because no client may be watching. */
  async #blocked(waitsFor: string, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#services
    this.waitsFor = waitsFor
    if (this.#warnedAt < this.#begun)
      log.warn('deleted jobs cannot be purged from the disk yet', { waitsFor })
    this.#warnedAt = this.#begun
    await clock.sleep(retryMs, signal)
  }
}
