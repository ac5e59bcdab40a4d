// What clients see of a tiered topic.

import { expect, test } from 'vitest'
import { limitMs, numbered, type SiteOptions, startSite, topic } from './site.ts'

const values = numbered(300)

async function filled(options?: SiteOptions) {
  const site = await startSite(options)
  await site.send(values)
  await site.offloaded()
  return site
}

test('records that have left every disk are read from the store, with Kafka’s offsets', async () => {
  const site = await filled()
  await site.sleep(2_000)
  const localStart = site.leader().log.logStartOffset
  expect(localStart).toBeGreaterThan(250)
  expect(await site.readUpTo(values.at(-1))).toEqual(values)
  expect(await site.fetch(0)).toMatchObject({ error: 'NONE', start: 0 })
  const offsets = []
  for (const sentinel of [-1, -2, -4, -5, -6]) offsets.push(await site.listOffset(sentinel))
  expect(offsets).toEqual([300, 0, localStart, 299, 300])
  await site.sleep(2_000)
  const { put } = site.bucket.counts
  await site.sleep(5_000)
  expect(site.bucket.counts.put).toBe(put)
})

test('read_committed skips aborted records, wherever their markers are', async () => {
  const site = await startSite()
  const [committed, all]: [string[], string[]] = [[], []]
  const run = async (id: number, count: number, batches: number): Promise<void> => {
    const producer = site.kafka.producer({ transactionalId: `writer-${id}` })
    for (let n = 0; n < count; n++) {
      const transaction = await producer.beginTransaction()
      const own = numbered(batches, `${id}-${n}`)
      for (const value of own) await transaction.send({ topic, messages: [{ value }] })
      const commits = (id + n) % 2 === 0
      await (commits ? transaction.commit() : transaction.abort())
      all.push(...own)
      if (commits) committed.push(...own)
    }
  }
  await site.settle(Promise.all([run(0, 20, 2), run(1, 8, 5), run(2, 2, 40)]))
  await site.send(['end'])
  await site.offloaded()
  const everything = await site.readUpTo('end', 'read_uncommitted')
  expect(everything.toSorted()).toEqual([...all, 'end'].sort())
  const expected = everything.filter(value => value === 'end' || committed.includes(value))
  expect(await site.readUpTo('end')).toEqual(expected)
})

test('an open transaction keeps its records on disk', async () => {
  const site = await startSite()
  await site.send(values.slice(0, 30))
  const transaction = await site.settle(
    site.kafka.producer({ transactionalId: 'w' }).beginTransaction(),
  )
  await site.settle(transaction.send({ topic, messages: [{ value: 'aborted' }] }))
  await site.send(values.slice(30))
  await site.sleep(3_000)
  expect(await site.listOffset(-4)).toBe(30)
  await site.settle(transaction.abort())
  await site.offloaded()
  expect(await site.readUpTo(values.at(-1))).toEqual(values)
})

test('a lookup by time finds the exact record in either tier', async () => {
  const site = await startSite()
  const base = Math.floor(site.env.clock.wallMs()) - 100_000
  const timeOf = (i: number): number => base + (i === 200 ? 9_000 : 10 * i)
  await site.send(values, timeOf)
  await site.offloaded()
  const found = []
  for (const ms of [-5, 15, 1_000, 2_500, 9_001]) found.push(await site.listOffset(base + ms))
  expect(found).toEqual([0, 2, 100, 200, -1])
  expect(await site.listOffset(-3)).toBe(200)
  await site.deleteBefore(202)
  expect(await site.listOffset(base)).toBe(202)
  expect(await site.listOffset(base + 2_985)).toBe(299)
  expect(await site.listOffset(-3)).toBe(299)
})

test('DeleteRecords works in the tier and beyond it, also while the store is down', async () => {
  const site = await filled()
  expect(await site.deleteBefore(100)).toMatchObject([{ lowWatermark: 100 }])
  expect(await site.fetch(99)).toEqual({ error: 'OFFSET_OUT_OF_RANGE', start: 100, bytes: 0 })
  expect(await site.readUpTo(values.at(-1))).toEqual(values.slice(100))
  site.bucket.setFaults({ isDown: true })
  await site.send(values)
  await site.deleteBefore(400)
  expect(site.replicas().map(({ log }) => log.logStartOffset)).toEqual([400, 400, 400])
  site.bucket.setFaults()
  await site.offloaded()
  expect(await site.readUpTo(values.at(-1))).toEqual(values.slice(100))
})

test('retention deletes the oldest remote records, and then their objects', async () => {
  const site = await filled({ configs: { 'retention.bytes': '5000' } })
  await site.sleep(3_000)
  const kept = await site.readUpTo(values.at(-1))
  expect(kept).toEqual(values.slice(-kept.length))
  // A batch of three records has 163 bytes, and an extent at most 600.
  expect((kept.length / 3) * 163).toBeGreaterThanOrEqual(5_000)
  expect((kept.length / 3) * 163).toBeLessThan(5_000 + 2 * 600)
  await site.configure({ 'retention.ms': '20000' })
  await site.until(() => site.leader().startOffset === 300)
  const holders = () =>
    [...site.bucket.objects.values()].filter(bytes => Buffer.from(bytes).includes('record-'))
  for (let i = 0; holders().length > 0 && i < limitMs / 1_000; i++) {
    await site.send(['newer'])
    await site.sleep(1_000)
  }
  expect(holders()).toEqual([])
})

test.each(['false', 'true'])('a share group gets remote records (ordered: %s)', async ordered => {
  const site = await filled()
  const configs = {
    'share.auto.offset.reset': 'earliest',
    'klamm.ordered': ordered,
    'errors.deadletterqueue.topic.name': 'dlq.history',
    'errors.deadletterqueue.copy.record.enable': 'true',
  }
  const letters = {
    topic: 'dlq.history',
    configs: { 'errors.deadletterqueue.group.enable': 'true' },
  }
  await site.settle(site.admin.createTopics({ topics: [letters] }))
  await site.settle(site.admin.alterConfigs({ resources: [{ type: 'group', name: 's', configs }] }))
  const seen: string[] = []
  const dead: string[] = []
  void site.kafka.shareConsumer({ groupId: 's', topics: [topic] }).run({
    async eachMessage(message) {
      seen.push(`${message.value}`)
      if (seen.at(-1) !== values[7]) return
      // The cache drops the record meanwhile.
      await site.env.clock.sleep(40_000)
      message.reject()
    },
  })
  void site.kafka
    .consumer({ groupId: 'd', topics: [letters.topic], fromBeginning: true })
    .run({ eachMessage: message => void dead.push(`${message.value}`) })
  await site.until(() => seen.length >= values.length && dead.length > 0)
  expect(seen.toSorted()).toEqual(values)
  expect(dead).toEqual([values[7]])
})

test('tiering can be frozen, and turned off only by giving up the remote records', async () => {
  const site = await filled()
  await site.sleep(2_000)
  const localStart = site.leader().log.logStartOffset
  await site.configure({ 'remote.log.copy.disable': 'true' })
  const more = numbered(90, 'more')
  await site.send(more)
  await site.sleep(3_000)
  expect(await site.listOffset(-4)).toBe(localStart)
  expect(await site.readUpTo(more.at(-1))).toEqual([...values, ...more])
  const off = { 'remote.storage.enable': 'false' }
  await expect(site.configure(off)).rejects.toThrow('remote.log.delete.on.disable=true')
  await site.configure({ ...off, 'remote.log.delete.on.disable': 'true' })
  expect(await site.readUpTo(more.at(-1))).toEqual([...values.slice(localStart), ...more])
  await site.configure({ 'remote.storage.enable': 'true', 'remote.log.copy.disable': 'false' })
  await site.offloaded()
  expect(await site.readUpTo(more.at(-1))).toEqual([...values.slice(localStart), ...more])
})
