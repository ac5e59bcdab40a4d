// The background scrubber: slowly rereads all logs, so that disk corruption is detected while other
// replicas still have the data.

import { BufferOwner } from '@klamm/base'
import { type Clock, TaskScope } from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import { unlessBusy } from '../storage/busy.ts'
import type { Partition } from './partition.ts'

export interface ScrubOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  /** All online replicas. */
  readonly partitions: Iterable<Partition> & {
    get(topicId: string, partitionIndex: number): Partition | undefined
  }
  readonly onFailure: (error: unknown) => void
}

/** Bytes per read. */
const stepBytes = 128 * 1024
/** Nothing waits for a pass, so even an idle broker reads only about 12 MiB/s. */
const stepPauseMs = 10
/** The pause between two passes over all logs and the pause before the first pass, in ms. */
const roundPauseMs = 3_600_000
const firstPauseMs = 1_000

export class Scrub implements AsyncDisposable {
  readonly #options: ScrubOptions
  readonly #scope: TaskScope

  private constructor(options: ScrubOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  static start(options: ScrubOptions): Scrub {
    const scrub = new Scrub(options)
    scrub.#scope.spawn('scrub', signal => scrub.#run(signal))
    return scrub
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, partitions } = this.#options
    await clock.sleep(firstPauseMs, signal)
    for (;;) {
      // Records written during this pass over the logs are checked in the next pass.
      const round = Array.from(partitions, each => [each, each.log.durableEndOffset] as const)
      for (const [partition, end] of round) await this.#check(partition, end, signal)
      // A broker has no online replicas until it is unfenced, which may take a while. So retry soon
      // if there was nothing to check.
      await clock.sleep(round.length === 0 ? firstPauseMs : roundPauseMs, signal)
    }
  }

  /**
   * Reads the log up to `end` to detect corruption. A read that finds corrupt data takes the
   * replica offline.
   */
  async #check(partition: Partition, end: number, signal: AbortSignal): Promise<void> {
    const { clock, pacer, partitions } = this.#options
    const { topicId, partitionIndex, log } = partition
    let offset = log.logStartOffset
    for (;;) {
      const maxBytes = await log.loader.load(offset, stepBytes, end)
      if (partitions.get(topicId, partitionIndex) !== partition) return
      // Retention or a truncation may have moved the log start offset.
      offset = Math.max(offset, log.logStartOffset)
      // The log may have been truncated.
      const endOffset = Math.min(end, log.durableEndOffset)
      if (offset >= endOffset) return
      const owner = new BufferOwner()
      // Without a free file descriptor, the rest of the log waits for the next pass.
      const result = unlessBusy(() => partition.read(offset, maxBytes, endOffset, true, owner))
      owner[Symbol.dispose]()
      if (result === undefined || result.nextOffset === offset) return
      offset = result.nextOffset
      pacer.charge(result.sizeBytes)
      await clock.sleep(stepPauseMs, signal)
      await pacer.turn(signal)
    }
  }
}
