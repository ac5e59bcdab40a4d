// Moves the records of `send()` calls into the accumulator's batches. Each `send()` waits first for
// topic metadata and then for buffer space, in the order in which the calls were made.

import type { NewRecord } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { isHandedOver, KafkaError } from '../errors.ts'
import type { TopicInfo, Watch } from '../metadata/metadata.ts'
import type { Accumulator } from './accumulator/accumulator.ts'
import type { Failure } from './accumulator/error-actions.ts'
import type { BatchBytes } from './batch-bytes.ts'
import { Placement } from './placement.ts'
import type { ResolvedProducerOptions } from './resolve-options.ts'
import type { SendCall } from './send-call.ts'
import { TopicState } from './topic-state.ts'

type Scratch = { -readonly [K in keyof NewRecord]: NewRecord[K] }

export interface IntakeOptions {
  readonly core: ClientCore
  readonly accumulator: Accumulator<BatchBytes, SendCall>
  readonly options: ResolvedProducerOptions
  /** Called when records arrive or leaders change, since a batch may then be ready to send. */
  readonly onReady: () => void
}

export class Intake implements Disposable {
  readonly #core: ClientCore
  readonly #accumulator: Accumulator<BatchBytes, SendCall>
  readonly #options: ResolvedProducerOptions
  readonly #onReady: () => void
  readonly #placement: Placement
  readonly #topics = new Map<string, TopicState>()
  /**
   * The `send()` calls whose records have been assigned partitions and are waiting for buffer
   * space, oldest first.
   */
  readonly #queue: SendCall[] = []
  readonly #watch: Watch
  readonly #record: Scratch = { key: null, value: null, headers: undefined, timestamp: -1 }
  /**
   * The total size, in bytes, of the `send()` calls whose records are not yet in the accumulator.
   */
  #waitingBytes = 0
  /** None of the waiting `send()` calls reaches its delivery deadline before this time. */
  #overdueAtMs = Number.POSITIVE_INFINITY

  constructor({ core, accumulator, options, onReady }: IntakeOptions) {
    this.#core = core
    this.#accumulator = accumulator
    this.#options = options
    this.#onReady = onReady
    this.#placement = new Placement(options.partitioner)
    this.#watch = core.metadata.watch([], { looksForMissing: false })
    this.#watch.onChange(({ changed }) => {
      for (const info of changed) this.#update(info)
      onReady()
    })
  }

  /**
   * True while any `send()` is waiting for buffer space. Batches should then be sent without
   * lingering.
   */
  get isFull(): boolean {
    return this.#queue.length > 0
  }

  /** The earliest delivery deadline of the waiting `send()` calls; Infinity if there are none. */
  get wakeAtMs(): number {
    let atMs = this.#queue[0]?.deadlineMs ?? Number.POSITIVE_INFINITY
    for (const { waiting } of this.#topics.values()) {
      const [first] = waiting
      if (first !== undefined) atMs = Math.min(atMs, first.deadlineMs)
    }
    return atMs
  }

  /** Whether a `send()` of this size would be rejected with ERR_BUFFER_FULL. */
  refuses(bytes: number): boolean {
    if (this.#options.onFull === 'wait') return false
    const bufferedBytes = this.#accumulator.bufferedBytes + this.#waitingBytes
    return bufferedBytes > 0 && bufferedBytes + bytes > this.#options.maxBufferedBytes
  }

  submit(call: SendCall): void {
    const topic = this.#topic(call.topic)
    const info = topic.isRequesting ? undefined : this.#core.metadata.cached(call.topic)
    if (info === undefined) this.#wait(call, topic)
    else this.#place(call, topic, info)
  }

  /** The topic's partitions that have a leader. */
  available(topic: string): readonly number[] {
    return this.#topic(topic).available
  }

  /** Moves waiting records into the accumulator while there is buffer space. */
  admit(): void {
    let isNew = false
    for (;;) {
      const call = this.#queue[0]
      if (call === undefined) break
      if (!call.isOver) {
        const before = call.next
        this.#write(call)
        isNew ||= call.next > before
        if (call.next < call.count) break
      }
      this.#queue.shift()
      this.#waitingBytes -= call.bytes
    }
    if (isNew) this.#onReady()
  }

  /**
   * For each `send()` call whose deadline has passed, fails the records that have not yet reached
   * the accumulator.
   */
  giveUpOverdue(nowMs: number): void {
    // Avoid scanning the waiting `send()` calls, possibly thousands, for every new record.
    if (nowMs < this.#overdueAtMs) return
    for (const { waiting, lookupFailure } of this.#topics.values())
      expire(waiting, nowMs, lookupFailure)
    expire(this.#queue, nowMs, bufferFull)
    this.removeFinished()
    this.#overdueAtMs = Number.POSITIVE_INFINITY
    for (const call of this.#calls()) this.#trackDeadline(call)
  }

  failAll(failure: Failure): void {
    for (const call of this.#calls()) call.failRest(failure)
    this.removeFinished()
  }

  /**
   * Removes finished `send()` calls from the lists of calls that wait for topic metadata or buffer
   * space. A call is finished when it has no records left to append.
   */
  removeFinished(): void {
    for (const { waiting } of this.#topics.values()) this.#removeFinishedFrom(waiting)
    this.#removeFinishedFrom(this.#queue)
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]()
  }

  #trackDeadline({ deadlineMs }: SendCall): void {
    this.#overdueAtMs = Math.min(this.#overdueAtMs, deadlineMs)
  }

  *#calls(): Generator<SendCall> {
    for (const { waiting } of this.#topics.values()) yield* waiting
    yield* this.#queue
  }

  #removeFinishedFrom(calls: SendCall[]): void {
    if (!calls.some(call => isDone(call))) return
    let keptCount = 0
    for (const call of calls) {
      if (isDone(call)) this.#waitingBytes -= call.bytes
      else calls[keptCount++] = call
    }
    calls.length = keptCount
  }

  #topic(name: string): TopicState {
    let topic = this.#topics.get(name)
    if (topic === undefined) {
      topic = new TopicState(name, partition => this.#accumulator.queue(name, partition))
      this.#topics.set(name, topic)
    }
    return topic
  }

  #update(info: TopicInfo): void {
    if (this.#topics.get(info.name)?.update(info) !== true) return
    const { name, partitions } = info
    const message = `${name} was deleted, and created again with ${partitions.length} partitions`
    const failure = { code: 'UNKNOWN_TOPIC_OR_PARTITION', message } as const
    this.#accumulator.abandonBeyond(name, partitions.length, failure)
  }

  #place(call: SendCall, topic: TopicState, info: TopicInfo): void {
    // A lagging broker can make the cache forget the topic. Only a watch would fetch it again.
    if (topic.count === 0) this.#watch.update(this.#topics.keys())
    this.#update(info)
    const problem = this.#placement.place(call, topic)
    if (problem === undefined) this.#enter(call)
    else if (problem === 'unknownPartition') this.#wait(call, topic)
    else call.end(problem)
  }

  #enter(call: SendCall): void {
    if (this.#queue.length === 0) {
      this.#write(call)
      this.#onReady()
      if (call.next === call.count) return
    }
    this.#queue.push(call)
    this.#trackDeadline(call)
    this.#waitingBytes += call.bytes
    // Wake the sender, which frees buffer space by sending lingering batches immediately.
    this.#onReady()
  }

  /** Appends as many records of this `send()` call as the buffer has space for. */
  #write(call: SendCall): void {
    const accumulator = this.#accumulator
    const topic = this.#topic(call.topic)
    const nowMs = this.#core.env.clock.monotonicMs()
    const record = this.#record
    while (call.next < call.count) {
      const index = call.next
      const bytes = call.maxBytesOf(index)
      const queue = topic.queue(call.partitions[index] as number)
      const batch = accumulator.batchFor(queue, bytes, call, nowMs)
      if (batch === undefined) return
      record.key = call.keys[index] ?? null
      record.value = call.values[index] ?? null
      record.headers = call.headers?.[index]
      record.timestamp = call.timestampOf(index)
      batch.sink.append(record)
      accumulator.written(queue, batch, call, index)
      call.next = index + 1
    }
  }

  #wait(call: SendCall, topic: TopicState): void {
    topic.waiting.push(call)
    this.#trackDeadline(call)
    this.#waitingBytes += call.bytes
    this.#onReady()
    this.lookUp(topic.name)
  }

  /** Finds the topic as the first `send()` does, which may create it. */
  lookUp(name: string): void {
    const topic = this.#topic(name)
    if (topic.isRequesting) return
    topic.isRequesting = true
    this.#core.scope.spawn(`metadata of ${topic.name}`, signal =>
      this.#fetchMetadata(topic, signal),
    )
  }

  /**
   * Fetches the topic's metadata repeatedly until no `send()` is waiting for it. One fetch may not
   * be enough, because a later `send()` may need a partition that is not known yet.
   */
  async #fetchMetadata(topic: TopicState, signal: AbortSignal): Promise<void> {
    do {
      let info: TopicInfo
      try {
        info = await this.#find(topic, signal)
      } catch (error) {
        // Keep trying after a transient error: each `send()` expires at its own deadline, and some
        // may have only just started waiting.
        if (isTransient(error)) continue
        topic.isRequesting = false
        this.#failWaiting(topic, error)
        return
      }
      topic.lookupFailure = undefined
      this.#watch.update(this.#topics.keys())
      this.#placeWaiting(topic, info)
    } while (topic.waiting.length > 0)
    topic.isRequesting = false
  }

  async #find(topic: TopicState, signal: AbortSignal): Promise<TopicInfo> {
    const { metadata } = this.#core
    const { allowAutoTopicCreation } = this.#options
    const onRetry = (error: unknown): void => {
      if (KafkaError.is(error)) topic.lookupFailure = failureOf(error)
    }
    const options = { signal, allowAutoTopicCreation, onRetry }
    if (metadata.cached(topic.name) === undefined) return metadata.topic(topic.name, options)
    // The topic is cached but lacks a partition that a `send()` needs, so bypass the cache.
    const [fresh] = await metadata.topics([topic.name], options)
    return fresh ?? metadata.topic(topic.name, options)
  }

  #placeWaiting(topic: TopicState, info: TopicInfo): void {
    const calls = topic.waiting.splice(0)
    topic.isRequesting = false
    this.#update(info)
    for (const call of calls) {
      this.#waitingBytes -= call.bytes
      if (call.isOver) continue
      const problem = this.#placement.place(call, topic)
      if (problem === undefined) this.#enter(call)
      else call.end(problem === 'unknownPartition' ? noPartition(call, info) : problem)
    }
    topic.isRequesting = topic.waiting.length > 0
  }

  #failWaiting(topic: TopicState, cause: unknown): void {
    const calls = topic.waiting.splice(0)
    for (const call of calls) {
      this.#waitingBytes -= call.bytes
      call.end(topicError(topic.name, cause))
    }
    if (this.#core.metadata.cached(topic.name) !== undefined) return
    this.#accumulator.abandonBeyond(topic.name, 0, failureOf(topicError(topic.name, cause)))
    this.#onReady()
  }
}

const bufferFull: Failure = { code: 'ERR_BUFFER_FULL', message: 'the producer buffer was full' }

/**
 * Fails the `send()` calls whose deadline has passed. `before` describes what they were waiting
 * for, and is included in the error message.
 */
function expire(calls: readonly SendCall[], nowMs: number, before: Failure | undefined): void {
  for (const call of calls) {
    if (call.deadlineMs > nowMs) continue
    call.failRest({ code: 'ERR_DELIVERY_TIMEOUT', message: undefined, before })
  }
}

/** Whether a metadata error is transient. UNKNOWN_TOPIC_OR_PARTITION counts as permanent. */
function isTransient(error: unknown): boolean {
  if (!KafkaError.is(error) || isHandedOver(error)) return false
  return error.retriable && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION'
}

function failureOf(error: KafkaError): Failure {
  return { code: error.code, message: error.message, cause: error }
}

/** Whether the `send()` call has no records left to append. */
function isDone(call: SendCall): boolean {
  return call.isOver || call.next === call.count
}

function noPartition({ topic, partitions }: SendCall, info: TopicInfo): KafkaError {
  const { length } = info.partitions
  let partition = -1
  for (const each of partitions) partition = Math.max(partition, each)
  const message = `${topic} has ${length} partitions; partition ${partition} does not exist`
  return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic, partition })
}

/** Creates a new error for each failed `send()`, so that callers do not share an error object. */
function topicError(topic: string, cause: unknown): KafkaError {
  if (!KafkaError.is(cause)) {
    return new KafkaError('ERR_CONNECTION', `failed to fetch the metadata of ${topic}`, {
      topic,
      cause,
    })
  }
  const { code, message, retriable } = cause
  return new KafkaError(code, message, { topic, retriable, cause })
}
