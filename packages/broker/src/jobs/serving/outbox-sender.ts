// Sends a store's committed outbox messages to other partitions and to the dead letter topic, in
// order and with one request at a time for each target.

import { Buffer } from 'node:buffer'
import { assert, Backoff, type Random } from '@klamm/base'
import {
  Deadline,
  type Logger,
  type LogThrottle,
  NetworkError,
  TaskScope,
  TimeoutError,
  untilAborted,
} from '@klamm/base/env'
import { AlterJobs, type ErrorName, errorNameOf, KafkaError, type NewRecord } from '@klamm/protocol'
import { isTrue } from '../../config/topic-config.ts'
import { type MetadataImage, noLeader } from '../../metadata/index.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import { batchBytesOf } from '../../produce/batch-size.ts'
import type { InternalProducer } from '../../produce/internal-producer.ts'
import type { DeadLetterContent } from '../../retry/dead-letter.ts'
import { bounce } from '../rules/inbox.ts'
import {
  deadLetters,
  delivered,
  isLocal,
  messagesFor,
  type Outgoing,
  outboxTargets,
  type Target,
  uncheckedIds,
} from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { deadLetterCopy } from './dead-letter-copies.ts'
import { contestIds } from './id-contests.ts'
import type { LeaderPart, StoreLeader } from './store-leader.ts'

export interface SenderServices {
  readonly random: Random
  readonly log: Logger
  readonly warnings: LogThrottle
  readonly image: () => MetadataImage
  readonly send: SendToBroker
  readonly producer: Pick<InternalProducer, 'produce'>
  readonly onFailure: (error: unknown) => void
  /** Disposes of `owned` in the background. */
  readonly release: (owned: AsyncDisposable) => void
}

/** Sends to a target of `OtherTopics`. Resolves with the number of messages that are done. */
type SendEvents = (
  services: SenderServices,
  store: Store,
  target: Target,
  messages: readonly Outgoing[],
  signal: AbortSignal,
) => Promise<number | ErrorName>

const requestLength = 256 * 1024
const responseTimeoutMs = 30_000
const retryBackoff = { initialMs: 20, maxMs: 2_000 }
/** A target that the metadata has lacked for this long has been deleted, and is not just new. */
const missingMs = 30_000
const copyForms: readonly DeadLetterContent[] = ['whole', 'withoutValue', 'withoutRecord']

export class OutboxSender implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #services: SenderServices
  readonly #sendEvents: SendEvents
  #scope: TaskScope | undefined
  /** The targets that have a task. */
  readonly #busy = new Set<string>()

  constructor(leader: StoreLeader, services: SenderServices, sendEvents: SendEvents) {
    this.#sendEvents = sendEvents
    this.#leader = leader
    this.#services = services
  }

  beforeCommit(): void {
    const { store } = this.#leader
    if (!store.hasNewMessages) return
    const targets = outboxTargets(store)
    store.hasNewMessages = targets.some(target => isLocal(store, target))
    for (const target of targets) {
      const name = `${target.topic}:${target.partition}`
      if (isLocal(store, target) || this.#busy.has(name)) continue
      this.#busy.add(name)
      this.#scope ??= new TaskScope((_task, error) => this.#services.onFailure(error))
      this.#scope.spawn('send job messages', signal => this.#drain(target, name, signal))
    }
  }

  step(): undefined {}

  close(): void {
    if (this.#scope !== undefined) this.#services.release(this.#scope)
  }

  async #drain(target: Target, name: string, signal: AbortSignal): Promise<void> {
    const leader = this.#leader
    const { log, random, warnings } = this.#services
    let backoff = new Backoff(retryBackoff, random)
    let sinceMs = leader.clock.monotonicMs()
    let missingSinceMs = sinceMs
    // Let the commit that has started this task be appended.
    await Promise.resolve()
    while (leader.isLeading) {
      let error: ErrorName
      try {
        const messages = leader.view(store => messagesFor(store, target, requestLength))
        if (messages.length === 0) break
        // A message whose cause a new leader could lose must not leave.
        await untilAborted(leader.committed(), signal)
        error = await this.#deliver(target, messages, missingSinceMs, signal)
      } catch (thrown) {
        error = errorOf(thrown)
      }
      if (error !== 'UNKNOWN_TOPIC_OR_PARTITION') missingSinceMs = leader.clock.monotonicMs()
      if (error === 'NONE') {
        backoff = new Backoff(retryBackoff, random)
        sinceMs = leader.clock.monotonicMs()
        continue
      }
      if (leader.clock.monotonicMs() - sinceMs >= missingMs) {
        const { address, rules } = leader.store
        const to = target.topic || (isUnchecked(target) ? address.topic : rules.deadLetterTopic)
        const fields = { ...address, to, error }
        const message = 'a job store cannot deliver to another queue or its dead letter topic'
        warnings.log(suppressed => log.warn(message, { ...fields, suppressed }))
      }
      await leader.clock.sleep(backoff.failed(), signal)
    }
    this.#busy.delete(name)
  }

  async #deliver(
    target: Target,
    messages: readonly Outgoing[],
    sinceMs: number,
    signal: AbortSignal,
  ): Promise<ErrorName> {
    const leader = this.#leader
    assert(!isLocal(leader.store, target), 'messages for this partition are applied by upkeep')
    if (isUnchecked(target)) {
      const alter = (partition: number, operation: object) =>
        this.#alter({ ...leader.store.address, partition }, [operation], signal)
      return await contestIds(leader, messages, alter, signal)
    }
    const isCopy = target.topic === deadLetters.topic
    const sent = await (isCopy
      ? target.partition === deadLetters.partition
        ? this.#copy(messages, signal)
        : this.#sendEvents(this.#services, leader.store, target, messages, signal)
      : this.#send(target, messages, signal))
    const isBounced = sent === 'missing' && leader.clock.monotonicMs() - sinceMs >= missingMs
    if (typeof sent === 'string' && !isBounced) {
      return sent === 'missing' ? 'UNKNOWN_TOPIC_OR_PARTITION' : sent
    }
    const error = leader.writeError()
    if (error !== undefined) return error.errorName
    leader.change(store => {
      for (const each of typeof sent === 'number' ? messages.slice(0, sent) : messages) {
        delivered(store, target, each)
        if (isBounced) bounce(store, target.topic, each.message)
      }
    })
    return 'NONE'
  }

  /** Resolves with the number of messages that the target has taken. */
  async #send(
    target: Target,
    messages: readonly Outgoing[],
    signal: AbortSignal,
  ): Promise<number | ErrorName | 'missing'> {
    const { topicId, partitionIndex } = this.#leader.partition
    const source = `${topicId}:${partitionIndex}`
    const operations = messages.map(each => ({ op: 'deliver', source, ...each }))
    const results = await this.#alter(target, operations, signal)
    return typeof results === 'string' ? results : results.length
  }

  async #alter(
    { topic, partition }: Target,
    operations: readonly object[],
    signal: AbortSignal,
  ): Promise<unknown[] | ErrorName | 'missing'> {
    const { clock } = this.#leader
    const image = this.#services.image()
    const leader = image.topics.byName(topic)?.partitions[partition]?.leader
    const isStore = isTrue(image.configs.of('topic', topic).get('klamm.queue.store'))
    if (leader === undefined || !isStore) return 'missing'
    if (leader === noLeader) return 'LEADER_NOT_AVAILABLE'
    const body = Buffer.from(JSON.stringify({ operations }))
    using deadline = new Deadline(clock, responseTimeoutMs, `sending jobs to ${topic}`, signal)
    const request = { topic, partitionIndex: partition, body, data: [] }
    const response = await this.#services.send(leader, AlterJobs, 0, request, deadline.signal)
    if (response.errorCode !== 0) return errorNameOf(response.errorCode)
    return JSON.parse(Buffer.from(response.body).toString()) as unknown[]
  }

  /** Resolves with the number of dead letters that are done. A leader change can repeat a copy. */
  async #copy(messages: readonly Outgoing[], signal: AbortSignal): Promise<number | ErrorName> {
    const leader = this.#leader
    const topic = leader.store.rules.deadLetterTopic
    if (topic === undefined) return messages.length
    const count = this.#services.image().topics.byName(topic)?.partitions.length ?? 1
    const partition = leader.partition.partitionIndex % count
    const attempts = [{ form: copyForms[0], limit: messages.length }]
    attempts.push(...copyForms.map(form => ({ form, limit: 1 })))
    for (const { form = 'whole', limit } of attempts) {
      const records: NewRecord[] = []
      let bytes = 0
      for (const { message } of messages.slice(0, limit)) {
        const record = leader.view(store => deadLetterCopy(store, leader.partition, message, form))
        bytes += batchBytesOf(record)
        if (records.length > 0 && bytes > requestLength) break
        records.push(record)
      }
      const error = await this.#services.producer.produce({ topic, partition, records }, signal)
      if (error === 'NONE' && form !== 'whole') leader.store.tally.incompleteDeadLetters += 1
      if (error === 'NONE') return records.length
      if (error !== 'MESSAGE_TOO_LARGE') return error
    }
    return 'MESSAGE_TOO_LARGE'
  }
}

function isUnchecked({ topic, partition }: Target): boolean {
  return topic === uncheckedIds.topic && partition === uncheckedIds.partition
}

function errorOf(thrown: unknown): ErrorName {
  if (thrown instanceof KafkaError) return thrown.errorName
  if (thrown instanceof NetworkError) return 'NETWORK_EXCEPTION'
  if (thrown instanceof TimeoutError) return 'REQUEST_TIMED_OUT'
  throw thrown
}
