// Tests the `onRecordError` policies for unreadable records, and that no record is lost by
// accident.

import { errorCodes, openRecords, Produce, readBatchHeader } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { KafkaError } from '../../errors.ts'
import type { Deserializer } from '../../serde/serde.ts'
import type { Consumer } from '../consumer.ts'
import type { ConsumerOptions } from '../consumer-options.ts'
import { ConsumerBench } from '../testing/consumer-bench.ts'
import type { RecordFailure } from './record-failure.ts'

/** A deserializer that throws for the value `bad`. */
const picky: Deserializer<string> = {
  deserialize(bytes) {
    const text = new TextDecoder().decode(bytes)
    if (text === 'bad') throw new Error('not that one')
    return text
  },
}

/** Produces `a`, `bad` and `b`, and runs a consumer that collects the values it receives. */
function pickyConsumer(
  bench: ConsumerBench,
  options: Pick<ConsumerOptions, 'onRecordError' | 'deadLetterTopic'>,
): { consumer: Consumer<string, string>; running: Promise<void>; seen: (string | null)[] } {
  bench.produce(0, ['a', 'bad', 'b'])
  const consumer = bench.consumer({ value: picky, ...options })
  const seen: (string | null)[] = []
  const running = consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
    },
  })
  return { consumer, running, seen }
}

test.each([
  ['by default', undefined],
  ["with onRecordError: 'fail'", 'fail'],
  ['when onRecordError returns undefined', (() => undefined) as never],
] as const)(
  '%s, the consumer fails at an unreadable record and does not commit it',
  async (_, on) => {
    await using bench = new ConsumerBench({ topics: { t: 1 } })
    const { cluster } = bench
    const { consumer, running, seen } = pickyConsumer(bench, { onRecordError: on })
    const error = await cluster.rejection(running)
    expect(error).toMatchObject({
      code: 'ERR_SERIALIZATION',
      fatal: true,
      topic: 't',
      partition: 0,
    })
    expect(seen).toEqual(['a'])
    await cluster.settle(consumer.close())
    expect(cluster.committed('g', 't', 0)).toBe(1)
  },
)

test('a skipped record is reported with a recordError event and committed', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const { consumer, seen } = pickyConsumer(bench, { onRecordError: 'skip' })
  const failures: RecordFailure[] = []
  consumer.on('recordError', failure => failures.push(failure))
  await cluster.until(() => seen.length === 2)
  expect(seen).toEqual(['a', 'b'])
  expect(failures).toMatchObject([{ topic: 't', partition: 0, offset: 1, action: 'skip' }])
  await cluster.settle(consumer.close())
  expect(cluster.committed('g', 't', 0)).toBe(3)
})

test('a dead letter has the original value, and headers that identify its source', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1, dead: 1 } })
  const { cluster } = bench
  // The consumer must retry until the dead letter is stored, and only then continue.
  cluster.once(Produce, 'close')
  cluster.once(Produce, produced('NOT_LEADER_OR_FOLLOWER'))
  const options = { onRecordError: 'deadLetter', deadLetterTopic: 'dead' } as const
  const { seen } = pickyConsumer(bench, options)
  await cluster.until(() => seen.length === 2)
  const [letter = new Uint8Array(0)] = cluster.batches('dead', 0)
  const cursor = openRecords(letter, readBatchHeader(letter))
  expect(cursor.next()).toBe(true)
  expect(cursor.valueBuffer?.toString()).toBe('bad')
  expect(
    cursor.headers().map(({ key, value }) => [key, Buffer.from(value ?? []).toString()]),
  ).toEqual([
    ['klamm.topic', 't'],
    ['klamm.partition', '0'],
    ['klamm.offset', '1'],
    ['klamm.error', expect.stringContaining('ERR_SERIALIZATION: ')],
    ['klamm.timestamp', expect.stringMatching(/^\d+$/)],
  ])
})

test('a non-retriable error from the dead letter topic is fatal to the consumer', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1, dead: 1 } })
  const { cluster } = bench
  cluster.on(Produce, () => produced('TOPIC_AUTHORIZATION_FAILED'))
  const options = { onRecordError: 'deadLetter', deadLetterTopic: 'dead' } as const
  const { running, seen } = pickyConsumer(bench, options)
  const error = await cluster.rejection(running)
  expect(error).toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED', topic: 'dead' })
  expect(seen).toEqual(['a'])
})

test('rejects invalid onRecordError options when the consumer is created', async () => {
  await using bench = new ConsumerBench()
  const options = { onRecordError: 'Skip' as 'skip' }
  expect(() => bench.consumer(options)).toThrow(KafkaError)
  expect(() => bench.consumer({ onRecordError: 'deadLetter' })).toThrow('deadLetterTopic')
})

function produced(error: 'NOT_LEADER_OR_FOLLOWER' | 'TOPIC_AUTHORIZATION_FAILED') {
  const partition = {
    index: 0,
    errorCode: errorCodes[error],
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors: [],
    klammDropped: [],
    errorMessage: null,
    currentLeader: { leaderId: -1, leaderEpoch: -1 },
  }
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAA'
  const responses = [{ name: 'dead', topicId, partitionResponses: [partition] }]
  return { responses, throttleTimeMs: 0, nodeEndpoints: [] }
}
