// One run of `klamm consume`. Writes records in chunks and marks them as processed only after they
// are written, so offsets are committed only for records that reached the output. If the process
// that reads the output is slow, the consumer's batch handler blocks, which bounds memory use;
// heartbeats continue meanwhile.

import { Buffer } from 'node:buffer'
import { ConfigError } from '@klamm/base/env'
import { nodeClock, systemCode } from '@klamm/base/node'
import type { Batch, BatchContext, Consumer, Message } from '@klamm/client'
import type { Printed } from './record-format.ts'
import { chunkBytes, RecordOutput } from './record-output.ts'

export interface ConsumeSettings {
  readonly format: (message: Printed) => Buffer
  /** Undefined without a schema registry. If it rejects, the command fails. */
  readonly decode: ((message: Message, signal: AbortSignal) => Promise<Printed>) | undefined
  /** Stop after this many records. */
  readonly count: number
  readonly stopsAtEnd: boolean
  /** Stop when no record has arrived for this long. */
  readonly idleMs: number | undefined
  /** Time spent joining the group, up to this limit, does not count as idle time. */
  readonly joinTimeoutMs: number
  /** Timeout for the final commit and for leaving the group. */
  readonly closeTimeoutMs: number
  /** Called while no records arrive; rejects if the command must stop waiting for the cluster. */
  readonly checkCluster: () => Promise<void>
}

const lineFeed = Buffer.from('\n')

/** The most records that are decoded for one chunk. Those that do not fit are decoded again. */
const maxDecoded = 32

/** While no records arrive, the command checks at this interval that the cluster responds. */
const checkIntervalMs = 1_000

export class ConsumeRun {
  readonly #consumer: Consumer
  readonly #settings: ConsumeSettings
  readonly #output = new RecordOutput()
  readonly #stopping = new AbortController()
  /**
   * For each partition, the offset after the last written record. An entry is removed when its
   * offset is committed, or when the partition is revoked or lost.
   */
  readonly #uncommitted = new Map<number, number>()
  /** When the consumer became idle (monotonic ms); Infinity while a batch is being written. */
  #idleSinceMs = nodeClock.monotonicMs()
  #written = 0
  #failure: unknown

  constructor(consumer: Consumer, settings: ConsumeSettings) {
    this.#consumer = consumer
    this.#settings = settings
  }

  /** Resolves after the consumer has committed and closed. */
  async run(stopped: AbortSignal): Promise<void> {
    const consumer = this.#consumer
    const signal = AbortSignal.any([stopped, this.#stopping.signal])
    const fail = (error: unknown): void => {
      if (!signal.aborted) this.#failure = error
      this.#stop()
    }
    this.#trackCommits()
    const eachBatch = (batch: Batch, context: BatchContext) => this.#write(batch, context, signal)
    const running = consumer.run({ eachBatch, eachBatchAutoResolve: false }).catch(fail)
    if (this.#settings.stopsAtEnd) consumer.caughtUp({ signal }).then(() => this.#stop(), fail)
    this.#watchCluster(signal).catch(fail)
    this.#watchIdleness(signal).catch(fail)
    if (!signal.aborted) await new Promise(resolve => signal.addEventListener('abort', resolve))
    // If the command stops because of a cluster failure, it has already waited for the whole
    // --timeout, so close with a short timeout.
    const timeoutMs = this.#failure === undefined ? this.#settings.closeTimeoutMs : checkIntervalMs
    await consumer.close({ timeoutMs })
    await running
    this.#throwIfFailed()
  }

  #stop(): void {
    this.#stopping.abort()
  }

  async #write(batch: Batch, context: BatchContext, stopping: AbortSignal): Promise<void> {
    const { format, decode, count } = this.#settings
    this.#idleSinceMs = Number.POSITIVE_INFINITY
    for (let next = 0; next < batch.length && !stopping.aborted && !context.signal.aborted;) {
      const last = Math.min(batch.length, next + count - this.#written)
      const decoded =
        decode &&
        (await this.#decode(batch.messages.slice(next, Math.min(last, next + maxDecoded)), context))
      if (decoded?.length === 0) break
      const { chunk, count: written } = decoded
        ? chunkOf(decoded, 0, decoded.length, format)
        : chunkOf(batch.messages, next, last, format)
      const end = next + written
      if (!(await this.#output.write(chunk, context.signal))) break
      const offset = batch.messages[end - 1]?.offset ?? -1
      context.resolveOffset(offset)
      this.#uncommitted.set(batch.partition, offset + 1)
      this.#written += end - next
      next = end
      if (this.#written >= count) this.#stop()
    }
    if (this.#output.error !== undefined) this.#stop()
    this.#idleSinceMs = nodeClock.monotonicMs()
  }

  /** Decodes about as many records as fit in a chunk. Returns fewer after a failure. */
  async #decode(messages: readonly Message[], { signal }: BatchContext): Promise<Printed[]> {
    const decoded: Printed[] = []
    let bytes = 0
    try {
      for (const message of messages) {
        const printed = (await this.#settings.decode?.(message, signal)) ?? message
        decoded.push(printed)
        bytes += (printed.value?.length ?? 0) + 1
        if (bytes >= chunkBytes) break
      }
    } catch (error) {
      if (!signal.aborted) this.#failure = error
      if (!signal.aborted) this.#stop()
    }
    return decoded
  }

  #trackCommits(): void {
    this.#consumer.on('commit', ({ offsets, error }) => {
      if (error !== undefined) return
      for (const { partition, offset } of offsets) {
        if (offset >= (this.#uncommitted.get(partition) ?? 0)) this.#uncommitted.delete(partition)
      }
    })
    this.#consumer.on('rebalance', ({ revoked, lost }) => {
      for (const { partition } of [...revoked, ...lost]) this.#uncommitted.delete(partition)
    })
  }

  async #watchCluster(signal: AbortSignal): Promise<void> {
    for (;;) {
      await nodeClock.sleep(checkIntervalMs, signal)
      const sinceMs = this.#idleSinceMs
      if (nodeClock.monotonicMs() - sinceMs < checkIntervalMs / 2) continue
      await this.#settings.checkCluster().catch((error: unknown) => {
        // Ignore the failure if records arrived during the check: the command is making progress.
        if (this.#idleSinceMs === sinceMs) throw error
      })
    }
  }

  async #watchIdleness(signal: AbortSignal): Promise<void> {
    const { idleMs, joinTimeoutMs } = this.#settings
    if (idleMs === undefined) return
    // Start the idle timeout after the join: a new group waits three seconds for more members, and
    // no record can arrive meanwhile.
    if (this.#consumer.groupId !== undefined) {
      await Promise.race([this.#consumer.joined(), nodeClock.sleep(joinTimeoutMs, signal)])
      this.#idleSinceMs = Math.max(this.#idleSinceMs, nodeClock.monotonicMs())
    }
    for (let leftMs = idleMs; leftMs > 0;) {
      await nodeClock.sleep(Math.min(leftMs, checkIntervalMs), signal)
      leftMs = this.#idleSinceMs + idleMs - nodeClock.monotonicMs()
    }
    this.#stop()
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure
    const { error } = this.#output
    // A reader that exits early, such as `head`, is not an error. It causes EPIPE on a pipe, and
    // ECONNRESET on a socket.
    if (error !== undefined && !['EPIPE', 'ECONNRESET'].includes(systemCode(error) ?? '')) {
      throw new ConfigError(`cannot write to standard output: ${error.message}`)
    }
    const { groupId } = this.#consumer
    if (groupId === undefined || this.#uncommitted.size === 0) return
    throw new ConfigError(
      `could not commit the offsets of group ${groupId}: it will receive the last records again`,
    )
  }
}

/**
 * Formats as many messages from index `start` as fit in one output chunk, and at least one. The
 * index `last` is exclusive.
 */
function chunkOf(
  messages: readonly Printed[],
  start: number,
  last: number,
  format: ConsumeSettings['format'],
): { readonly chunk: Buffer; readonly count: number } {
  const parts: Buffer[] = []
  let bytes = 0
  let end = start
  for (; end < last; end++) {
    const line = format(messages[end] as Printed)
    if (end > start && bytes + line.length >= chunkBytes) break
    parts.push(line, lineFeed)
    bytes += line.length + 1
  }
  return { chunk: Buffer.concat(parts, bytes), count: end - start }
}
