// Tests record validation in a real broker, with batches that need the worker thread mixed with
// ordinary ones.

import { errorNameOf, Produce, zeroUuid } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

test('large batches are validated in a thread, stored in order, found by timestamp and consumed', async () => {
  await using cluster = await testCluster({ zones: 1, mode: 'worker' })
  const kafka = cluster.client()
  await using admin = kafka.admin()
  const topic = 'documents'
  const configs = { 'cleanup.policy': 'compact' }
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configs }] })
  await admin.fetchTopicOffsets(topic)
  const records = Array.from({ length: 1_500 }, (_, id) => {
    const value = JSON.stringify({ id, text: 'x'.repeat(4_000) })
    return { offsetDelta: id, timestampDelta: id, key: `${id}`, value }
  })
  const baseTimestamp = Date.now()
  const large = { compression: 'gzip', records, baseTimestamp } as const
  using raw = new RawClient(cluster.bootstrapServers[0] ?? '')
  const batches = [large, { ...large, recordCount: 1_501 }, { baseTimestamp }].map(rawBatch)
  const answers = batches.map(async batch => {
    const partitionData = [{ index: 0, records: [batch] }]
    const topicData = [{ name: topic, topicId: zeroUuid, partitionData }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const answer = (await raw.ask(Produce, 9, request)).responses[0]?.partitionResponses[0]
    return [errorNameOf(answer?.errorCode ?? -1), answer?.baseOffset]
  })
  expect(await Promise.all(answers)).toEqual([
    ['NONE', 0],
    ['INVALID_RECORD', -1],
    ['NONE', 1_500],
  ])
  const found = await admin.fetchTopicOffsetsByTimestamp(topic, baseTimestamp + 700)
  expect(found).toMatchObject([{ offset: 700 }])
  await using consumer = kafka.consumer({ groupId: 'g', topics: [topic], fromBeginning: true })
  let count = 0
  for await (const { offset } of consumer.messages()) {
    expect(offset).toBe(count++)
    if (count === 1_501) break
  }
})
