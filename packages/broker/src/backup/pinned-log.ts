// A leader's log as it was at a cut. Automatic deletion and the cleaner wait for its release, but
// DeleteRecords and a change of leader do not, so every read checks that the log is still the same.

import type { BufferOwner } from '@klamm/base'
import type { LogPin } from '../partition/hooks.ts'
import type { Partition } from '../partition/partition.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'
import { type LogCut, RoundFailed } from './core/messages.ts'

export interface PinOptions {
  readonly exists: (partition: Partition) => boolean
  readonly hasDiskSpace: () => boolean
}

export interface Batches {
  readonly chunks: readonly Uint8Array[]
  readonly infos: readonly BatchInfo[]
  readonly nextOffset: number
}

export class PinnedLog implements LogPin {
  readonly partition: Partition
  readonly cut: LogCut
  readonly #options: PinOptions
  /** The log's counters at the cut. While they stay the same, so do its committed batches. */
  readonly #truncationCount: number
  /** Includes the end of a rewrite that was under way at the cut. */
  readonly #rewriteCount: number
  /** The start that retention or an offload has asked for since the cut. */
  #deferredOffset = 0
  #waiting: PromiseWithResolvers<void> | undefined

  constructor(partition: Partition, cut: LogCut, options: PinOptions) {
    const { truncationCount, rewriteCount } = partition.log
    this.partition = partition
    this.cut = cut
    this.#options = options
    this.#truncationCount = truncationCount
    this.#rewriteCount = rewriteCount + (rewriteCount % 2)
    partition.hooks.pin = this
  }

  get localStartOffset(): number {
    return this.cut.localStartOffset ?? this.cut.startOffset
  }

  get released(): Promise<void> {
    this.#waiting ??= Promise.withResolvers()
    return this.#waiting.promise
  }

  get isBeingRewritten(): boolean {
    return this.partition.log.rewriteCount < this.#rewriteCount
  }

  defers(offset: number): boolean {
    if (!this.#options.hasDiskSpace()) return false
    this.#deferredOffset = Math.max(this.#deferredOffset, offset)
    return true
  }

  /** Drops the deferred deletion. The next leader decides it again. */
  forgetDeletion(): void {
    this.#deferredOffset = 0
  }

  release(): void {
    const { partition } = this
    if (partition.hooks.pin !== this) return
    partition.hooks.pin = undefined
    this.#waiting?.resolve()
    const { leader } = partition
    if (leader?.leaderEpoch !== this.cut.leaderEpoch) return
    partition.startAt(leader, this.#deferredOffset)
  }

  /** Throws RoundFailed unless the log still has its records from `offset` on. */
  check(offset: number): void {
    const { log } = this.partition
    const isSame =
      this.#options.exists(this.partition) &&
      log.truncationCount === this.#truncationCount &&
      log.rewriteCount === this.#rewriteCount &&
      log.logStartOffset <= offset
    if (!isSame) throw this.#changed()
  }

  /** Whether a batch has `offset` and ends by `endOffset`. Compaction may have removed it. */
  has(offset: number, endOffset: number): boolean {
    this.check(offset)
    const [batch] = this.partition.log.batches(offset, offset + 1)
    return batch !== undefined && batch.lastOffset < endOffset
  }

  async read(
    offset: number,
    maxBytes: number,
    owner: BufferOwner,
    endOffset: number = this.cut.endOffset,
  ): Promise<Batches> {
    const { log } = this.partition
    const all = { chunks: [] as Uint8Array[], infos: [] as BatchInfo[], nextOffset: offset }
    for (let leftBytes = maxBytes, isDone = false; !isDone;) {
      const from = all.nextOffset
      const bytes = await log.loader.load(from, leftBytes, endOffset)
      this.check(offset)
      const found = this.partition.read(
        from,
        bytes,
        endOffset,
        from === offset || bytes < leftBytes,
        owner,
      )
      if (found === undefined || found.nextOffset === offset) throw this.#changed()
      all.chunks = all.chunks.concat(found.chunks)
      for (const info of log.batches(from, found.nextOffset)) all.infos.push(info)
      all.nextOffset = found.nextOffset
      isDone = bytes === leftBytes || found.sizeBytes === 0 || found.sizeBytes >= leftBytes
      leftBytes -= found.sizeBytes
    }
    return all
  }

  #changed(): RoundFailed {
    const { topicName, partitionIndex } = this.partition
    const name = `partition ${partitionIndex} of ${topicName}`
    return new RoundFailed(`records of ${name} were deleted before their upload`)
  }
}
