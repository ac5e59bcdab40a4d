// What a program has sent arrives, although it or its serializer reuses a buffer or an object.

import { json, type Kafka, type Serde } from '@klamm/client'
import { defineTopic, typed } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { readAll } from '../handler-failures/failing-handlers.ts'
import { onStore } from '../queue/world.ts'

const topic = 'values'
const digits = [...'0123456789']

function withScratch(): Serde<unknown> {
  const scratch = Buffer.alloc(100)
  return {
    serialize: value => scratch.subarray(0, scratch.write(`${value}`)),
    deserialize: bytes => Buffer.from(bytes).toString(),
  }
}

function waiting<T>(serde: Serde<T>): Serde<T> {
  return { ...serde, prepareSerialize: () => Promise.resolve() }
}

async function stored(kafka: Kafka): Promise<string[]> {
  const messages = await readAll(kafka, topic)
  return messages.map(({ key, value, headers }) => `${key ?? ''}${value}${headers.get('h') ?? ''}`)
}

function withTopic(body: (kafka: Kafka) => Promise<void>): () => Promise<void> {
  return onStore(async kafka => {
    await kafka.admin().createTopics({ topics: [{ topic, numPartitions: 1 }] })
    await body(kafka)
  })
}

test(
  "each record gets its own copy of a serializer's scratch buffer",
  withTopic(async kafka => {
    const serde = withScratch()
    const producer = kafka.producer({ key: serde, value: serde })
    const messages = digits.map(value => ({ key: `k${value}`, value }))
    const oneByOne = () => Promise.all(messages.map(each => producer.enqueue({ topic, ...each })))
    // The first round waits for metadata, and the second does not.
    await oneByOne()
    await oneByOne()
    await producer.send({ topic, messages })
    await producer.sendBatch({ topicMessages: messages.map(each => ({ topic, messages: [each] })) })
    const round = digits.map(n => `k${n}${n}`)
    expect(await stored(kafka)).toEqual([...round, ...round, ...round, ...round])
  }),
)

test(
  'a program may overwrite its bytes as soon as send has returned',
  withTopic(async kafka => {
    const [producer, bytes] = [kafka.producer(), Buffer.alloc(1)]
    const message = { topic, key: bytes, value: bytes, headers: { h: bytes } }
    await Promise.all(digits.map(n => bytes.fill(n) && producer.enqueue(message)))
    expect(await stored(kafka)).toEqual(digits.map(n => n.repeat(3)))
  }),
)

test(
  'a value that waits for its serializer is sent as it was at the call',
  withTopic(async kafka => {
    const serde = waiting(json<string[]>())
    const [producer, value] = [kafka.producer({ value: serde }), ['']]
    await Promise.all(digits.map(n => producer.enqueue({ topic, value: value.fill(n) })))
    expect(await stored(kafka)).toEqual(digits.map(n => `["${n}"]`))
    const queue = await kafka.queue('q', { data: serde })
    const jobs = await Promise.all(digits.map(n => queue.add('a', value.fill(n))))
    const found = await Promise.all(jobs.map(({ id }) => queue.getJob(id)))
    expect(found.map(job => job?.data)).toEqual(digits.map(n => [n]))
  }),
)

test(
  'so do results and events get their own bytes',
  withTopic(async kafka => {
    const queue = await kafka.queue('q', { data: withScratch(), result: withScratch() })
    const jobs = await queue.addBulk(digits.map(data => ({ name: 'a', data })))
    queue.worker(job => job.data, { concurrency: 10 })
    expect(await Promise.all(jobs.map(({ id }) => queue.waitUntilFinished(id)))).toEqual(digits)
    const events = { made: typed<string>() }
    const defined = defineTopic(topic, {
      client: kafka,
      events,
      serializer: withScratch(),
      create: false,
    })
    await defined.publishBulk(digits.map(data => ({ name: 'made', data })))
    expect(await stored(kafka)).toEqual(digits)
  }),
)

test(
  'a value that would change is refused',
  withTopic(async kafka => {
    const half = '🦀'.slice(1)
    for (const change of [{ key: half }, { value: half }, { headers: { h: half } }]) {
      const sent = kafka.producer().enqueue({ topic, value: '', ...change })
      await expect(sent).rejects.toThrow('half of a surrogate pair')
    }
    const queue = await kafka.queue('q')
    await expect(queue.add('a', { tags: new Set([1]) })).rejects.toThrow('tags: an instance of Set')
    await expect(queue.add('a', 1, { headers: { h: half } })).rejects.toThrow('surrogate pair')
    const { id } = await queue.add('a', 1)
    await expect(queue.signal(id, 's', Number.NaN)).rejects.toThrow('NaN or Infinity')
  }),
)

test(
  'an error does not quote data that was passed in the wrong place',
  withTopic(async kafka => {
    const queue = await kafka.queue('q')
    const data = { password: 'hunter2' } as never
    await expect(queue.add(data, undefined)).rejects.toThrow(/got an object$/)
    await expect(queue.addBulk(data)).rejects.toThrow(/got an object$/)
    await expect(queue.add('a', 1, { headers: { data } })).rejects.toThrow(/got an object$/)
  }),
)
