import { seeds } from '@klamm/base/testing'
import { describe, expect, test } from 'vitest'
import { runFailingRecords } from './failing-records.ts'

describe.each(seeds(1))('seed %i', seed => {
  test.each(['outage', 'throws', 'releases', 'unreadable', 'kills', 'freezes'] as const)(
    'every record is processed after the trouble %s',
    async trouble => void (await runFailingRecords(seed, { trouble })),
  )

  test.each(['outage', 'unreadable'] as const)(
    'also on Apache Kafka: %s',
    async trouble => void (await runFailingRecords(seed, { trouble, onApacheKafka: true })),
  )

  test('a record that kills its process is the only dead letter', () =>
    runFailingRecords(seed, { trouble: 'kills', hasDeadLetterTopic: true, troubleMs: 60_000 }))
})

describe.each([false, true])('on Apache Kafka: %s', onApacheKafka => {
  const throws = { trouble: 'throws', onApacheKafka, troubleMs: 40_000 } as const

  test('retries count as deliveries, and pass the limit', async () => {
    expect(await runFailingRecords(1, throws)).toEqual([1, 2, 3, 4, 5, 6, 7])
  })

  test('with a dead letter topic, the limit applies', async () => {
    const counts = await runFailingRecords(1, { ...throws, hasDeadLetterTopic: true })
    expect(counts).toEqual([1, 2, 3, 4, 5])
  })

  test('the last of its attempts ends a message only as a dead letter', async () => {
    const limited = { ...throws, consumer: { attempts: 2 } }
    expect(await runFailingRecords(1, { ...limited, hasDeadLetterTopic: true })).toEqual([1, 1])
    expect((await runFailingRecords(1, limited)).length).toBeGreaterThan(2)
  })
})
