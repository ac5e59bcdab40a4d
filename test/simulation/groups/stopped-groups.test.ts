// What a group reads when it returns after a long absence.

import { expect, test } from 'vitest'
import { Site } from '../definitions/site.ts'

/** The first offset that a group gets which stopped at offset 1, eight days and a record ago. */
async function firstOffsetAfterAbsence(configs: Record<string, string>): Promise<number> {
  const site = new Site(undefined, [1], {
    ...configs,
    'offsets.retention.check.interval.ms': '3000',
  })
  let first = -1
  await site.run(async () => {
    const { kafka } = await site.start()
    await using admin = kafka.admin()
    await using producer = kafka.producer()
    const topic = 'orders'
    const send = () => producer.send({ topic, messages: [{ value: 'a lamp' }] })
    await admin.createTopics({
      topics: [{ topic, numPartitions: 1, configs: { 'retention.ms': -1 } }],
    })
    await send()
    await admin.setOffsets({ groupId: 'mail', topic, partitions: [{ partition: 0, offset: 1 }] })
    site.setDays(8)
    await site.sleep(10_000)
    await send()
    await using consumer = kafka.consumer({ groupId: 'mail', topics: [topic] })
    const later = site.sleep(20_000).then(send)
    for await (const { offset } of consumer.messages()) {
      first = Number(offset)
      break
    }
    await later
  })
  return first
}

test('by default, a stopped group goes on where it was', async () => {
  expect(await firstOffsetAfterAbsence({})).toBe(1)
})

test('with offsets.retention.minutes, it starts like a new group, as in Kafka', async () => {
  expect(await firstOffsetAfterAbsence({ 'offsets.retention.minutes': '10080' })).toBe(2)
})
