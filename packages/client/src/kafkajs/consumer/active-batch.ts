// The operations available to a KafkaJS handler while it processes a batch.

import type { Clock } from '@klamm/base/env'
import type { Consumer as OurConsumer } from '../../consumer/consumer.ts'
import { EventLoopYielder } from '../../consumer/delivery/event-loop-yielder.ts'
import type { BatchContext } from '../../consumer/delivery/run-loop.ts'
import type { Batch as OurBatch } from '../../consumer/message.ts'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { ConsumerPayloads } from '../event-payloads.ts'
import type { Events } from '../events.ts'
import { asKafkaJsError, translated } from '../translation.ts'
import type { Progress } from './progress.ts'
import type { ConsumerRunConfig, Offsets } from './run-config.ts'

export interface WorkDependencies {
  readonly consumer: OurConsumer
  readonly core: ClientCore
  readonly groupId: string
  readonly clock: Clock
  readonly progress: Progress
  readonly events: Events<ConsumerPayloads>
  readonly config: ConsumerRunConfig
}

export class ActiveBatch {
  /** Counts the resolved offsets and the calls of `heartbeat`. */
  signsOfLife = 0
  /**
   * Whether `isRunning` or `heartbeat` has told the handler to stop. If it then returns, it may not
   * have finished.
   */
  wasToldToStop = false
  readonly #deps: WorkDependencies
  readonly #batch: OurBatch
  readonly #context: BatchContext
  readonly #yielder: EventLoopYielder
  readonly #seeks: number
  #next: number
  #pauses: number
  #isPaused = false

  constructor(deps: WorkDependencies, batch: OurBatch, context: BatchContext) {
    this.#deps = deps
    this.#batch = batch
    this.#context = context
    this.#yielder = new EventLoopYielder(deps.clock)
    this.#seeks = deps.progress.seeks(batch.topic, batch.partition)
    this.#next = batch.firstOffset
    this.#pauses = deps.progress.pauses
    deps.progress.batchStarted(batch.topic, batch.partition, batch.firstOffset)
  }

  /** Whether `seek` was called for the partition since the batch started. */
  isStale(): boolean {
    const { topic, partition } = this.#batch
    return this.#deps.progress.seeks(topic, partition) !== this.#seeks
  }

  /** False once the partition is being revoked or the consumer stops. */
  isRunning(): boolean {
    this.wasToldToStop = this.#context.signal.aborted
    return !this.wasToldToStop
  }

  canContinue(): boolean {
    return this.isRunning() && !this.isStale() && !this.#isPausedNow()
  }

  /** Calls the handler of the message at `index`, in a span of its own if tracing is on. */
  traced(index: number, handler: () => Promise<void>): Promise<void> {
    const { core, groupId } = this.#deps
    const { consumerProcess } = core.diagnostics
    const message = this.#batch.messages[index]
    if (!consumerProcess.hasSubscribers || message === undefined) return handler()
    const { topic, partition, offset } = message
    const place = { clientId: core.clientId, groupId, topic, partition, offset }
    const event = { ...place, messages: [message], around: <T>(work: () => T): T => work() }
    return consumerProcess.tracePromise(() => event.around(async () => handler()), event)
  }

  /** Marks all messages up to and including the offset as processed. */
  resolve(offset: number): void {
    if (this.isStale() || offset < this.#next) return
    const { topic, partition } = this.#batch
    this.#deps.progress.resolved(topic, partition, offset + 1, offset + 1 - this.#next)
    this.#next = offset + 1
    this.signsOfLife += 1
    this.#context.resolveOffset(offset)
  }

  /**
   * Yields to the event loop so that heartbeats can be sent in the background. As in KafkaJS, the
   * call rejects if the group is rebalancing. The rejection makes the handler abandon a long batch,
   * which would otherwise delay the rebalance for all members.
   */
  readonly heartbeat = async (): Promise<void> => {
    this.signsOfLife += 1
    if (this.#yielder.isDue()) await this.#yielder.yieldNow()
    const { aborted, reason } = this.#context.signal
    if (!aborted || !KafkaError.is(reason) || reason.errno === undefined) return
    this.wasToldToStop = true
    throw asKafkaJsError(reason)
  }

  readonly pause = (): (() => void) => {
    const { consumer, progress } = this.#deps
    const { topic, partition } = this.#batch
    const partitions = [{ topic, partitions: [partition] }]
    progress.pauses += 1
    consumer.pause(partitions)
    return () => {
      progress.pauses += 1
      consumer.resume(partitions)
    }
  }

  /**
   * Commits `offsets` if they are given. Otherwise commits the offsets marked as processed, but
   * only if `autoCommitInterval` or `autoCommitThreshold` has been reached.
   */
  async commitIfNecessary(offsets: Offsets | undefined): Promise<void> {
    const { config, consumer, clock, progress } = this.#deps
    if (offsets === undefined) {
      const isDue = progress.isCommitDue(config, clock.monotonicMs())
      if (isDue) await translated(() => consumer.commit())
      return
    }
    const ours = offsets.topics.flatMap(({ topic, partitions }) => {
      return partitions.map(({ partition, offset }) => {
        return { topic, partition, offset: Number(offset) }
      })
    })
    progress.committing(ours)
    await translated(() => consumer.commit(ours))
  }

  /**
   * Called after each message. Commits offsets if a commit is due, as KafkaJS does, and yields to
   * the event loop in case the handler is CPU-bound.
   */
  async messageDone(): Promise<void> {
    const { autoCommit = true } = this.#deps.config
    if (autoCommit) await this.commitIfNecessary(undefined)
    if (this.#yielder.isDue()) await this.#yielder.yieldNow()
  }

  /**
   * Commits offsets after each batch as KafkaJS does, but does not wait for the commit. The next
   * commit makes up for a failed one, and the consumer logs failures that last.
   */
  commitInBackground(): void {
    const { config, consumer } = this.#deps
    if (config.autoCommit === false) return
    consumer.commit().catch(() => {})
  }

  /** Whether the partition is paused. The result is cached until `pause` or `resume` is called. */
  #isPausedNow(): boolean {
    const { consumer, progress } = this.#deps
    if (this.#pauses === progress.pauses) return this.#isPaused
    this.#pauses = progress.pauses
    const { topic, partition } = this.#batch
    this.#isPaused = consumer.paused().some(each => {
      return each.topic === topic && each.partition === partition
    })
    return this.#isPaused
  }
}
