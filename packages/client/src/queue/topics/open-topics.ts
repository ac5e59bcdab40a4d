// The topics that definitions use on one client. Each has one producer, which also serves the
// copies of its definition after a hot reload.

import { Buffer } from 'node:buffer'
import { uuidFrom } from '@klamm/base'
import { waitAtMost } from '@klamm/base/env'
import { eventIdHeader } from '@klamm/protocol/subscriptions'
import { type ClientOwner, ownedClient, requireOpenOwner } from '../../client-owner.ts'
import type { ClientCore } from '../../core.ts'
import { isSerialized, type RecordMetadata } from '../../producer/messages.ts'
import { type CloseOptions, Producer } from '../../producer/producer.ts'
import { serialized } from '../../serde/apply.ts'
import { returnsNewBytes } from '../../serde/owned.ts'
import { prepareSerializer } from '../../serde/prepare.ts'
import type { Serde } from '../../serde/serde.ts'
import { WaitingWrites } from '../../serde/waiting-writes.ts'
import { deliveryMs } from '../common/limits.ts'
import type { EventRecord, TopicSettings } from '../definitions/events.ts'
import { hasCode, isDenied } from '../errors/errors.ts'
import { insertEvents } from '../outbox/events.ts'
import type { AddOptions } from '../types/types.ts'
import { setUpTopic } from './topic-setup.ts'
import { TopicSubscriptions } from './topic-subscriptions.ts'

/** How long the first calls with `db` wait for the topic's creation. */
const outboxWaitMs = 2_000

export class OpenTopics {
  readonly #openCore: () => ClientCore
  readonly #owner: ClientOwner | undefined
  readonly #topics = new Map<string, OpenTopic>()

  constructor(openCore: () => ClientCore, owner: ClientOwner | undefined) {
    this.#openCore = openCore
    this.#owner = owner
  }

  /** Does no I/O. */
  get(name: string): OpenTopic {
    const known = this.#topics.get(name)
    if (known?.isOpen) return known
    requireOpenOwner(this.#owner)
    const core = this.#openCore()
    const topic = new OpenTopic(core, name)
    this.#owner?.adopt(ownedClient(core, { close: timeoutMs => topic.close({ timeoutMs }) }))
    this.#topics.set(name, topic)
    return topic
  }

  async close(name: string, options: CloseOptions): Promise<void> {
    const topic = this.#topics.get(name)
    // Running handlers may still publish.
    await topic?.subscriptions.close(options)
    if (this.#topics.get(name) === topic) this.#topics.delete(name)
    await topic?.close(options)
  }
}

export class OpenTopic {
  readonly subscriptions: TopicSubscriptions
  readonly #core: ClientCore
  readonly #name: string
  readonly #producer: Producer
  #setUps = new WeakMap<TopicSettings, Promise<void>>()
  #unprepared: WaitingWrites | undefined
  #outboxWait: Promise<unknown> | undefined

  constructor(core: ClientCore, name: string) {
    this.#core = core
    this.#name = name
    this.subscriptions = new TopicSubscriptions(core, name)
    this.#producer = new Producer(core, { allowAutoTopicCreation: false })
  }

  get isOpen(): boolean {
    return !this.#core.scope.signal.aborted
  }

  /** Runs once for each definition, unless it fails. */
  setUp(settings: TopicSettings): Promise<void> {
    const known = this.#setUps.get(settings)
    if (known !== undefined) return known
    const core = this.#core
    const done = core.problem.throughStart(() => setUpTopic(core, this.#name, settings), undefined)
    done.catch(() => this.#setUps.delete(settings))
    this.#setUps.set(settings, done)
    return done
  }

  /** For `db`, whose transaction must not wait out an outage. Its rows wait for the topic. */
  async tryToSetUp(settings: TopicSettings): Promise<void> {
    const { clock } = this.#core.env
    const tried = this.setUp(settings).catch((error: unknown) => {
      if (isDenied(error) || hasCode(error, 'ERR_INVALID_ARGUMENT')) throw error
    })
    this.#outboxWait ??= waitAtMost(Promise.allSettled([tried]), clock, outboxWaitMs)
    await Promise.race([tried, this.#outboxWait]).catch((error: unknown) => {
      this.#outboxWait = undefined
      throw error
    })
  }

  /** Waits for a serde such as a registry's. Calls resolve in their order. */
  serialize(serde: Serde<unknown>, all: EventRecord[], signal?: AbortSignal): Promise<typeof all> {
    const context = { topic: this.#name, field: 'value' } as const
    const prepare = () => prepareSerializer(serde, context)
    const encode = ({ value }: EventRecord): string | Uint8Array => {
      const data = serialized(serde, JSON.parse(`${value}`), context)
      return typeof data === 'string' || returnsNewBytes(serde) ? data : Buffer.from(data)
    }
    const start = async () => all.map(each => ({ ...each, value: encode(each) }))
    this.#unprepared ??= new WaitingWrites(this.#core, deliveryMs)
    return this.#unprepared.run({ topics: [this.#name], signal, prepare, start })
  }

  /** With `db`, the result is empty. */
  async publish(
    events: readonly EventRecord[],
    options: AddOptions,
    outboxTable: string | undefined,
  ): Promise<RecordMetadata[]> {
    const { db, transaction, signal } = options
    const topic = this.#name
    const messages = events.map(({ key, value, headers }) => {
      const id = `${uuidFrom(this.#core.env.random)};topic=${topic}`
      return { key, value, headers: { ...headers, [eventIdHeader]: id } }
    })
    if (db !== undefined) {
      await insertEvents(this.#core, { topic, table: outboxTable }, messages, options)
      return []
    }
    const record = { topic, messages, [isSerialized]: true }
    try {
      return await (transaction?.send(record as never) ?? this.#producer.send(record, { signal }))
    } catch (error) {
      // The next call creates a deleted topic again.
      const reason = hasCode(error, 'ERR_DELIVERY_TIMEOUT') ? error.cause : error
      if (hasCode(reason, 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID'))
        this.#setUps = new WeakMap()
      throw error
    }
  }

  close(options: CloseOptions): Promise<void> {
    return this.#producer.close(options)
  }
}
