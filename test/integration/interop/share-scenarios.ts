// Scenarios that `kafka.shareConsumer` must pass on any cluster with share groups.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  json,
  type ShareConsumer,
  type ShareConsumerOptions,
  type ShareMessage,
  type ShareRunOptions,
} from '@klamm/client'
import type { Site } from './site.ts'
import { Unsupported } from './unsupported.ts'

type Message = ShareMessage<Buffer, number>
type Options = Partial<ShareConsumerOptions<Buffer, number>>

const timeoutMs = 60_000

/**
 * The shortest record lock duration in these scenarios. Kafka allows it only if its configured
 * minimum is lowered.
 */
const shortLockMs = 1_500

/** A topic of numbers, and a share group of the same name that starts at its beginning. */
class Numbers implements AsyncDisposable {
  readonly topic: string
  readonly #site: Site
  readonly #consumers: ShareConsumer<Buffer, number>[] = []
  #failure: unknown

  constructor(site: Site, topic: string) {
    this.#site = site
    this.topic = topic
  }

  static async create(
    site: Site,
    partitions: number,
    configs: Record<string, string> = {},
  ): Promise<Numbers> {
    const name = await site.newTopic(partitions)
    const set = { 'share.auto.offset.reset': 'earliest', ...configs }
    await site.admin.alterConfigs({ resources: [{ type: 'group', name, configs: set }] })
    return new Numbers(site, name)
  }

  static async withShortLock(site: Site): Promise<Numbers> {
    const minMs = Number(await site.brokerConfig('group.share.min.record.lock.duration.ms'))
    if (minMs > shortLockMs) throw new Unsupported(`locks last at least ${minMs} ms`)
    return Numbers.create(site, 1, { 'share.record.lock.duration.ms': `${shortLockMs}` })
  }

  async send(values: readonly (number | string)[]): Promise<void> {
    const messages = values.map(value => ({ key: `${value}`, value: `${value}` }))
    await this.#site.producer.send({ topic: this.topic, messages })
  }

  consumer(options: Options = {}): ShareConsumer<Buffer, number> {
    const { topic } = this
    const consumer = this.#site.kafka.shareConsumer({
      groupId: topic,
      topics: [topic],
      value: json<number>(),
      ...options,
    })
    this.#consumers.push(consumer)
    return consumer
  }

  run(run: ShareRunOptions<Buffer, number>, options?: Options): ShareConsumer<Buffer, number> {
    const consumer = this.consumer(options)
    consumer.run(run).catch((error: unknown) => {
      this.#failure ??= error
    })
    return consumer
  }

  async until(isDone: () => boolean): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs
    while (!isDone()) {
      if (this.#failure !== undefined) throw this.#failure
      assert(performance.now() < deadlineMs, `timed out waiting for ${isDone}`)
      await sleep(10)
    }
  }

  /**
   * Closes all consumers, sends a marker record, and returns the values that a new consumer
   * receives before the marker.
   */
  async unfinished(): Promise<unknown[]> {
    await this[Symbol.asyncDispose]()
    await this.send([-1])
    const values: unknown[] = []
    for await (const { value } of this.consumer().messages({
      signal: AbortSignal.timeout(timeoutMs),
    })) {
      if (value === -1) return values
      values.push(value)
    }
    assert.fail('the last record was not delivered')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#consumers.map(consumer => consumer.close({ timeoutMs: 1_000 })))
  }
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
const ascending = (values: readonly unknown[]): number[] => values.map(Number).sort((a, b) => a - b)

async function sharesPartitions(site: Site): Promise<void> {
  await using numbers = await Numbers.create(site, 1)
  const held: Message[][] = [[], []]
  const confirmed: unknown[] = []
  const { promise: gate, resolve: open } = Promise.withResolvers<void>()
  for (const mine of held) {
    const eachMessage = async (message: Message): Promise<void> => {
      mine.push(message)
      await gate
      void message.accept().then(() => confirmed.push(message.value))
    }
    numbers.run({ eachMessage, concurrency: 7 })
  }
  await numbers.send(range(500))
  await numbers.until(() => held.every(mine => mine.length === 7))
  assert.deepEqual(ascending(held.flat().map(({ value }) => value)), range(14))
  open()
  await numbers.until(() => confirmed.length >= 500)
  assert.deepEqual(ascending(confirmed), range(500))
  assert.deepEqual(await numbers.unfinished(), [])
}

async function acknowledges(site: Site): Promise<void> {
  await using numbers = await Numbers.create(site, 1, { 'share.delivery.count.limit': '2' })
  await numbers.send([0, 1, 'not JSON', 2, 3])
  const seen: string[] = []
  const unreadable: number[] = []
  const eachMessage = async (message: Message): Promise<void> => {
    const { value, deliveryCount } = message
    seen.push(`${value}#${deliveryCount}`)
    if (value === 1) await message.reject({ error: 'bad' })
    if (value === 2 && deliveryCount === 1) await message.release()
    if (value === 3 && deliveryCount < 3) throw new Error('fails up to the limit')
  }
  numbers
    .run({ eachMessage, concurrency: 3 }, { onRecordError: 'reject' })
    .on('recordError', ({ offset }) => unreadable.push(offset))
  await numbers.until(() => seen.length >= 7 && unreadable.length >= 1)
  assert.deepEqual(await numbers.unfinished(), [])
  assert.deepEqual(seen.sort(), ['0#1', '1#1', '2#1', '2#2', '3#1', '3#2', '3#3'])
  assert.deepEqual(unreadable, [2])
}

async function confirmsDuringFetch(site: Site): Promise<void> {
  await using numbers = await Numbers.create(site, 1)
  await numbers.send([0])
  const messages: Message[] = []
  const maxWaitMs = 20_000
  numbers.run(
    { eachMessage: message => void messages.push(message), concurrency: 5, autoAccept: false },
    { maxWaitMs },
  )
  await numbers.until(() => messages.length === 1)
  await sleep(50)
  const startMs = performance.now()
  await messages[0]?.accept()
  assert(performance.now() - startMs < maxWaitMs / 2, 'the acknowledgement waited for the fetch')
  await numbers.send([1])
  await numbers.until(() => messages.length === 2)
  await messages[1]?.accept()
}

async function renewsLocks(site: Site): Promise<void> {
  await using numbers = await Numbers.withShortLock(site)
  await numbers.send([0])
  const messages: Message[] = []
  numbers.run({
    eachMessage: message => void messages.push(message),
    concurrency: 2,
    autoAccept: false,
  })
  await numbers.until(() => messages.length > 0)
  await sleep(1.5 * shortLockMs)
  await messages[0]?.accept()
  assert.equal(messages.length, 1)
}

async function reportsLostLocks(site: Site): Promise<void> {
  await using numbers = await Numbers.withShortLock(site)
  await numbers.send([0])
  const messages: Message[] = []
  const run = { eachMessage: (message: Message) => void messages.push(message), autoAccept: false }
  numbers.run(run, { renewLocks: false })
  await numbers.until(() => messages.length > 1)
  const [first, second] = messages
  assert.equal(first?.signal.aborted, true)
  await assert.rejects(async () => first?.accept(), { code: 'INVALID_RECORD_STATE' })
  assert.equal(second?.deliveryCount, 2)
  await second.accept()
}

async function closes(site: Site): Promise<void> {
  await using numbers = await Numbers.create(site, 1)
  await numbers.send([0, 1, 2])
  const messages: Message[] = []
  const eachMessage = (message: Message): Promise<unknown> => {
    messages.push(message)
    return message.value === 0 ? sleep(100) : new Promise(() => {})
  }
  const consumer = numbers.run({ eachMessage, concurrency: 2 })
  await numbers.until(() => messages.length >= 2)
  await consumer.close({ timeoutMs: 300 })
  assert.equal(messages[1]?.signal.reason?.code, 'ERR_CLOSED')
  assert.deepEqual(ascending(await numbers.unfinished()), [1, 2])
}

async function skipsTransactionMarkers(site: Site): Promise<void> {
  await using numbers = await Numbers.create(site, 1, { 'share.isolation.level': 'read_committed' })
  await using producer = site.kafka.producer({ transactionalId: site.newName() })
  for (const value of [0, 1, 2]) {
    const transaction = await producer.beginTransaction()
    await transaction.send({ topic: numbers.topic, messages: [{ value: `${value}` }] })
    await (value === 1 ? transaction.abort() : transaction.commit())
  }
  assert.deepEqual(await numbers.unfinished(), [0, 2])
}

type Scenarios = Readonly<Record<string, (site: Site) => Promise<void>>>

/** A stall of a second fails these on a real clock, so `npm test` runs them in virtual time. */
export const timedShareScenarios: Scenarios = {
  'a share consumer renews the lock of a slow handler': renewsLocks,
  'a share consumer reports an expired lock': reportsLostLocks,
  'a closing share consumer releases the messages of unfinished handlers': closes,
}

export const shareScenarios: Scenarios = {
  'share consumers split one partition, each up to its concurrency': sharesPartitions,
  'a share consumer accepts, releases and rejects, also unreadable records': acknowledges,
  'an acknowledgement does not wait for a long-polling share fetch': confirmsDuringFetch,
  ...timedShareScenarios,
  'a share consumer skips transaction markers and aborted records': skipsTransactionMarkers,
}
