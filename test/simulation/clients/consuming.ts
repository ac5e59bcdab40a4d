// A program that runs the real consumer as a group member, in every supported way: with a handler
// or an iterator, per message or in batches. It is slow at times, throws, pauses, seeks, commits
// manually and breaks out of loops. It reports every delivery to its `MemberRecorder`.

import { type AssignorName, type Consumer, KafkaError, type Message, string } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import type { GroupGhost } from '../checkers/group-ghost.ts'
import { type GroupProtocols, protocolOptions } from './group-protocols.ts'
import type { ClientProcess, Program } from './machine.ts'
import { MemberRecorder } from './member-recorder.ts'

export interface ConsumingOptions {
  readonly ghost: GroupGhost
  readonly checkers: Checkers
  readonly topic: string
  readonly topicId: string
  readonly groupId: string
  readonly protocols: GroupProtocols
  /** The assignors to use if the member uses the classic protocol. */
  readonly assignors: readonly AssignorName[]
  /** Whether it is a static member (KIP-345), whose partitions stay assigned across a restart. */
  readonly isStatic: boolean
}

type TextMessage = Message<unknown, string>

const ways = ['eachMessage', 'eachBatch', 'messages', 'batches', 'partitions'] as const

/** Probabilities per message, until `calm()` is called. */
const chances = { pause: 0.3, longPause: 0.003, throws: 0.01, commit: 0.2 }
const maxPauseMs = 50
/** Longer than the rebalance timeout. */
const maxLongPauseMs = 15_000
const meanMeddleMs = 2_000

/** The error that the program throws on purpose while it processes a message. */
class Trouble extends Error {}

/** Expected errors of a manual commit: the partition was lost, or the consumer was closed. */
const tooLate: ReadonlySet<string> = new Set([
  'ILLEGAL_GENERATION',
  'UNKNOWN_MEMBER_ID',
  'STALE_MEMBER_EPOCH',
  'FENCED_INSTANCE_ID',
  'ERR_CLOSED',
  'ERR_INVALID_ARGUMENT',
])

export class Consuming implements Program {
  readonly #process: ClientProcess
  readonly #options: ConsumingOptions
  readonly #commitsByItself: boolean
  /** Replaced with a new consumer after a FENCED_INSTANCE_ID error. */
  #consumer: Consumer<unknown, string>
  #recorder: MemberRecorder
  #stopped: Promise<void> | undefined
  #isKip848 = false
  #isCalm = false
  #isClosed = false

  constructor(process: ClientProcess, options: ConsumingOptions) {
    this.#process = process
    this.#options = options
    this.#commitsByItself = process.random.chance(0.8)
    this.#consumer = this.#newConsumer()
    this.#recorder = this.#newRecorder()
  }

  /** The currently assigned partitions. */
  get partitions(): readonly number[] {
    return this.#consumer.assignment().map(({ partition }) => partition)
  }

  /** Whether the consumer reports a lag of 0. */
  get isAtEnd(): boolean {
    return this.#consumer.health().lag === 0
  }

  async run(): Promise<void> {
    const { random, spawn } = this.#process
    spawn(() => this.#meddle())
    while (!this.#isClosed) {
      try {
        await this.#consume(random.pick(ways))
      } catch (error) {
        const code = KafkaError.is(error) ? error.code : undefined
        // ERR_HANDLER means that the handler threw too often.
        if (code === 'ERR_HANDLER') await this.#consumer.stop()
        else if (code === 'FENCED_INSTANCE_ID' && this.#options.isStatic) await this.#beginAnew()
        else throw error
      }
      await this.#stopped
    }
  }

  calm(): void {
    this.#isCalm = true
    if (this.#isClosed) return
    this.#resume()
    // Commit the processed messages now: no further message may arrive to trigger a commit.
    if (this.#commitsByItself || this.partitions.length === 0) return
    this.#process.spawn(() => this.#commit(() => this.#consumer.commit()))
  }

  async finish(): Promise<void> {}

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#consumer.close({ timeoutMs })
  }

  /**
   * Rejoins with a new consumer after this static member was fenced. That happens when the
   * coordinator treats an earlier process as the member, because a request of that process arrived
   * late or because the coordinator does not know the later one.
   */
  async #beginAnew(): Promise<void> {
    await this.#consumer.close({ timeoutMs: 0 })
    if (this.#isClosed) return
    this.#consumer = this.#newConsumer()
    this.#recorder = this.#newRecorder()
  }

  #newConsumer(): Consumer<unknown, string> {
    const { kafka, random } = this.#process
    const { groupId, topic, protocols, assignors } = this.#options
    const protocol = protocolOptions(protocols, assignors, random)
    this.#isKip848 = protocol.groupProtocol === 'consumer'
    return kafka.consumer<unknown, string>({
      groupId,
      topics: [topic],
      fromBeginning: true,
      value: string(),
      groupInstanceId: this.#groupInstanceId,
      ...protocol,
      rebalanceTimeoutMs: random.pick([4_000, 8_000]),
      autoCommit: this.#commitsByItself,
      autoCommitIntervalMs: random.pick([200, 1_000, 5_000]),
      maxBytesPerPartition: random.pick([500, 5_000, 1_000_000]),
      maxBufferedBytes: random.pick([5_000, 1_000_000]),
      maxWaitMs: random.pick([50, 500]),
      restart: { maxRestarts: 20 },
    })
  }

  #newRecorder(): MemberRecorder {
    const { name, spawn } = this.#process
    const { ghost, checkers, topicId } = this.#options
    const report = (violation: unknown): void => spawn(() => Promise.reject(violation))
    const groupInstanceId = this.#groupInstanceId
    const watched = { ghost, checkers, topicId, name, groupInstanceId, report }
    return new MemberRecorder(this.#consumer, { ...watched, isKip848: this.#isKip848 })
  }

  get #groupInstanceId(): string | undefined {
    return this.#options.isStatic ? this.#process.machine : undefined
  }

  /** Consumes until the consumer is stopped or the program breaks out of its loop. */
  async #consume(way: (typeof ways)[number]): Promise<void> {
    const consumer = this.#consumer
    const concurrency = 1 + this.#process.random.below(3)
    switch (way) {
      case 'eachMessage':
        return consumer.run({ concurrency, eachMessage: message => this.#dealWith([message]) })
      case 'eachBatch':
        return consumer.run({ concurrency, eachBatch: batch => this.#dealWith(batch.messages) })
      case 'messages':
        for await (const message of consumer.messages()) {
          if (!(await this.#mayGoOnAfter([message]))) return
        }
        return
      case 'batches':
        for await (const { messages } of consumer.batches()) {
          if (!(await this.#mayGoOnAfter(messages))) return
        }
        return
      case 'partitions':
        for await (const stream of consumer.partitions()) {
          this.#process.spawn(async () => {
            for await (const message of stream) {
              if (!(await this.#mayGoOnAfter([message]))) return
            }
          })
        }
    }
  }

  /**
   * Returns false if the program should break out of its loop and leave the messages unfinished.
   */
  async #mayGoOnAfter(messages: readonly TextMessage[]): Promise<boolean> {
    try {
      await this.#dealWith(messages)
      return true
    } catch (error) {
      if (error instanceof Trouble) return false
      throw error
    }
  }

  /** Processes the messages. Sometimes throws `Trouble`, even after the last one was processed. */
  async #dealWith(messages: readonly TextMessage[]): Promise<void> {
    const recorder = this.#recorder
    const work = recorder.given(messages)
    try {
      for (const message of messages) {
        await this.#takeTime()
        this.#maybeThrow()
        recorder.handled(message)
        const isLastChance = this.#isCalm && !this.#commitsByItself
        if (!isLastChance && !this.#happens(chances.commit)) continue
        recorder.passed(work, message)
        this.#process.spawn(() => this.#commit(() => message.commit()))
      }
      this.#maybeThrow()
      const last = messages.at(-1)
      if (last !== undefined) recorder.passed(work, last)
    } finally {
      recorder.ended(work)
    }
  }

  async #takeTime(): Promise<void> {
    const { clock, random } = this.#process
    if (this.#happens(chances.longPause)) await clock.sleep(random.float() * maxLongPauseMs)
    else if (this.#happens(chances.pause)) await clock.sleep(random.float() * maxPauseMs)
  }

  #maybeThrow(): void {
    if (this.#happens(chances.throws)) throw new Trouble('the program is in trouble')
  }

  #happens(chance: number): boolean {
    return !this.#isCalm && this.#process.random.chance(chance)
  }

  async #commit(commit: () => Promise<void>): Promise<void> {
    try {
      await commit()
    } catch (error) {
      const isExpected = KafkaError.is(error) && (error.retriable || tooLate.has(error.code))
      if (!isExpected) throw error
    }
  }

  /** Calls other methods of the consumer at random while it runs: pause, seek, commit and so on. */
  async #meddle(): Promise<void> {
    const { clock, random } = this.#process
    for (;;) {
      await clock.sleep(-Math.log(1 - random.float()) * meanMeddleMs)
      if (this.#isCalm || this.#isClosed) return
      switch (random.below(6)) {
        case 0:
          this.#pause()
          break
        case 1:
          this.#resume()
          break
        case 2:
          this.#seek()
          break
        case 3:
          if (this.partitions.length > 0) await this.#commit(() => this.#consumer.commit())
          break
        case 4:
          this.#stopped = this.#consumer.stop({ timeoutMs: random.float() * 5_000 })
          await this.#stopped
          break
        default:
          this.#consumer.health()
      }
    }
  }

  #pause(): void {
    const { topic } = this.#options
    const partition = this.#somePartition()
    if (partition === undefined) return
    this.#recorder.paused(partition)
    this.#consumer.pause([{ topic, partitions: [partition] }])
  }

  #resume(): void {
    this.#recorder.resumed()
    this.#consumer.resume([{ topic: this.#options.topic }])
  }

  /** Never seeks past the last processed offset, because the skipped records would look lost. */
  #seek(): void {
    const { topic, ghost } = this.#options
    const partition = this.#somePartition()
    if (partition === undefined) return
    const offset = this.#process.random.below(ghost.handledEnd(partition) + 1)
    this.#recorder.sought(partition, offset)
    this.#consumer.seek({ topic, partition, offset })
  }

  #somePartition(): number | undefined {
    const { partitions } = this
    return partitions.length === 0 ? undefined : this.#process.random.pick(partitions)
  }
}
