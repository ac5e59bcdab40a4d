// The checked options of a topic's definition, and its way to the client.

import { jobLimits } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import type { Kafka } from '../../kafka.ts'
import { checkInteger, checkOneOf, mustBe } from '../../option-checks.ts'
import { msOf } from '../../queue/common/durations.ts'
import { type TopicSettings, topicsOfClient } from '../../queue/definitions/events.ts'
import { checkLabel, checkNames, quotedTable } from '../../queue/options/options.ts'
import {
  noLimit,
  type SendLimit,
  sendTimeoutOf,
  type Timed,
} from '../../queue/options/send-timeout.ts'
import { checkSettings } from '../../queue/options/settings.ts'
import { shortRetentions } from '../../queue/options/unit-warnings.ts'
import type { OpenTopic, OpenTopics } from '../../queue/topics/open-topics.ts'
import type { Serde } from '../../serde/serde.ts'
import { perProcess } from '../../simulation-link.ts'
import { unlessDryRun } from '../deploy-link.ts'
import { named } from '../job-kind.ts'
import { type Client, clientFrom } from '../opening.ts'
import { checkSameRelease } from '../same-release.ts'
import { serdeOver } from '../serdes.ts'
import { Values } from '../values.ts'
import type { AnyEvents, DefineTopicOptions } from './types.ts'

type Options = DefineTopicOptions<AnyEvents>

const settingNames = ['retention', 'partitions', 'replicationFactor'] as const
const optionNames = [
  'defaults',
  'events',
  'defaultEvent',
  'serializer',
  'version',
  ...settingNames,
  'sendTimeout',
  'create',
  'outboxTable',
  'client',
]

export class DefinedTopic {
  readonly name: string
  readonly options: Options
  readonly client: () => Promise<Client>
  readonly timed: Timed
  /** Takes stored forms. Undefined without the option `serializer`. */
  readonly serde: Serde<unknown> | undefined
  readonly #events = new Map<string, Values>()
  readonly #settings: TopicSettings
  /** `topics` are those of the client that was used last. */
  readonly #state: () => { starting: Set<Promise<unknown>>; topics?: OpenTopics | undefined }

  constructor(name: string, options: Options, defaultClient: () => Promise<Client>) {
    if (typeof name !== 'string' || !/^(?!__|\.\.?$)[\w.-]{1,200}$/.test(name)) {
      const rule = "1 to 200 letters, digits, '.', '_' or '-' that do not start with '__'"
      throw mustBe('the name of a topic', rule, name)
    }
    const reserved = /^dlq\.|\.job-(events|control)$/.exec(name)?.[0]
    if (reserved !== undefined)
      throw invalid(`a topic cannot be named ${name}: '${reserved}' is reserved for queues`)
    checkOptionNames('defineTopic', options, optionNames)
    const { events, defaultEvent, outboxTable, client, serializer } = options
    const isObject = typeof events === 'object' && events !== null && !Array.isArray(events)
    if (!isObject || '~standard' in events || Object.keys(events).length === 0)
      throw mustBe('events', 'an object such as { placed: schema }', events)
    for (const [event, schema] of Object.entries(events)) {
      checkLabel('the name of an event', event)
      const subject = `event ${event} of topic ${name}`
      if (schema === undefined) throw mustBe(subject, 'a schema', schema)
      this.#events.set(event, new Values(subject, schema))
    }
    checkOneOf('defaultEvent', defaultEvent, Object.keys(events))
    if (options.version !== undefined)
      checkInteger('version', options.version, 1, jobLimits.version)
    if (outboxTable !== undefined) quotedTable('outboxTable', outboxTable)
    this.name = name
    this.options = options
    this.timed = sendTimeoutOf(`topic ${name}`, options.sendTimeout)
    this.client = unlessDryRun(client === undefined ? defaultClient : clientFrom(client))
    this.serde = serializer && serdeOver(serializer, { topic: name, field: 'value' })
    this.#state = perProcess(() => ({ starting: new Set() }), typeof client !== 'object')
    this.#settings = settingsOf(options)
  }

  event(name: string): Values {
    return named(this.#events, name, `topic ${this.name}`, 'event')
  }

  /** Like `open`, but it creates and changes nothing. */
  async find(limit: SendLimit = noLimit): Promise<OpenTopic> {
    const state = this.#state()
    const client = limit.start<Partial<Kafka>>(await this.client())
    checkSameRelease(`topic ${this.name}`, client)
    state.topics = client[topicsOfClient]?.()
    if (state.topics === undefined)
      throw invalid(`the client of topic ${this.name} must be a Kafka, such as broker.client()`)
    return state.topics.get(this.name)
  }

  async open(isForOutbox = false, limit?: SendLimit): Promise<OpenTopic> {
    const topic = await this.find(limit)
    await (isForOutbox ? topic.tryToSetUp(this.#settings) : topic.setUp(this.#settings))
    return topic
  }

  /** Makes `close` wait for a call that has yet to reach the producer, or to start its worker. */
  async whileOpen<T>(call: Promise<T>): Promise<T> {
    this.#state().starting.add(call)
    try {
      return await call
    } finally {
      this.#state().starting.delete(call)
    }
  }

  async close(timeoutMs: number | undefined): Promise<void> {
    await Promise.allSettled(this.#state().starting)
    await this.#state().topics?.close(this.name, { timeoutMs })
  }
}

/** As `checkNames`, without its advice, which is about queues. */
export function checkOptionNames(where: string, options: unknown, known: readonly string[]): void {
  checkNames(where, options, known, false)
}

function settingsOf(options: Options): TopicSettings {
  const { retention, partitions, replicationFactor, create } = options
  checkOneOf('create', create, [true, false])
  const given = settingNames.find(name => options[name] !== undefined)
  if (create === false && given !== undefined)
    throw invalid(`${given} must not be set with create: false, because the topic keeps its own`)
  checkSettings({ partitions, replicationFactor }, checkNames)
  const retentionMs = retention === 'forever' ? -1 : msOf('retention', retention)
  if (
    retention !== undefined &&
    retention !== 'forever' &&
    !(Number.isSafeInteger(retentionMs) && retentionMs > 0)
  )
    throw mustBe('retention', "a duration such as '30d', a number of ms, or 'forever'", retention)
  return { retentionMs, partitions, replicationFactor, create, warnings: shortRetentions(options) }
}
