// Tests the per-topic traffic counters and their lifetime.

import { expect, test } from 'vitest'
import { TopicTraffics } from './topic-traffic.ts'

test('NOT_LEADER_OR_FOLLOWER does not count as a failed request, but CORRUPT_MESSAGE does', () => {
  const traffics = new TopicTraffics()
  const traffic = traffics.of('id-1')
  for (const error of ['NONE', 'NOT_LEADER_OR_FOLLOWER', 'CORRUPT_MESSAGE'] as const) {
    traffic.produced(error)
  }
  for (const error of ['NONE', 'OFFSET_OUT_OF_RANGE', 'KAFKA_STORAGE_ERROR'] as const) {
    traffic.fetched(error, 10)
  }
  traffic.appended(5, 100)
  expect(traffics.counts(() => 'orders')).toEqual([
    {
      topic: 'orders',
      messagesIn: 5,
      bytesIn: 100,
      bytesOut: 30,
      produceRequests: 3,
      failedProduceRequests: 1,
      fetchRequests: 3,
      failedFetchRequests: 1,
    },
  ])
})

test('counters are deleted with their topic, and a recreated topic starts at zero', () => {
  const traffics = new TopicTraffics()
  traffics.of('id-1').appended(5, 100)
  traffics.of('id-2').appended(1, 10)
  const isThere = (topicId: string) => (topicId === 'id-2' ? 'orders' : undefined)
  expect(traffics.counts(isThere)).toMatchObject([{ topic: 'orders', messagesIn: 1 }])
  expect(traffics.of('id-1').messagesIn).toBe(0)
  expect(traffics.of('id-2').messagesIn).toBe(1)
})
