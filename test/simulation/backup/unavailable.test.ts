// Points go on while a partition is unavailable, and a restore makes its logs agree again (BAK-7).

import { expect, test } from 'vitest'
import { restored } from '../tier/restored.ts'
import { numbered, type Site, startSite, topic } from '../tier/site.ts'

const onDisk = { 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' }
const [early, late] = [numbered(6, 'early'), numbered(6, 'late')]

const status = ({ cluster }: Site) => cluster.running[0]?.report().backup
const inPoint = (site: Site) => site.settle(site.admin.backUpNow())

/** `topic` is only on broker 3, and `other` on all. The coordinators survive broker 3. */
async function started() {
  const site = await startSite({ configs: onDisk, replicas: [3] })
  await site.settle(site.admin.createTopics({ topics: [{ topic: 'other', numPartitions: 1 }] }))
  await site.send(early)
  await site.readUpTo(early.at(-1))
  return site
}

async function loseBroker3(site: Site) {
  site.cluster.crash(3, 'process')
  site.bucket.setFaults()
  await site.until(() => status(site)?.incomplete !== undefined)
}

test('a point has the last stored state of a partition without a leader, and says so', async () => {
  const site = await started()
  const { pointMs = 0 } = await inPoint(site)
  await loseBroker3(site)
  await site.settle(site.kafka.producer().send({ topic: 'other', messages: [{ value: 'new' }] }))
  const { problem, incomplete } = await inPoint(site)
  expect(problem).toBeUndefined()
  expect(incomplete).toContain(`partition 0 of ${topic} was unavailable`)
  const earlier = (await restored(site)).point.completeTimeText
  expect(Date.parse(`${earlier}`)).toBeGreaterThanOrEqual(pointMs)
  await site.sleep(15_000)
  const { put } = site.bucket.counts
  await site.sleep(1_500)
  expect(site.bucket.counts.put).toBe(put)

  const copy = await restored(site)
  expect(copy.point.name.isIncomplete).toBe(true)
  expect(copy.point.defects).toMatchObject([{ topic, partition: 0, kind: 'stale' }])
  expect(await copy.readUpTo(early.at(-1))).toEqual(early)
  const other = copy.cluster.running[0]?.partitions.all.find(each => each.topicName === 'other')
  expect(other?.highWatermark).toBe(1)
  expect(copy.cluster.running[0]?.report().cluster.lost?.examples).toEqual([`${topic}-0`])

  site.cluster.start(3)
  await site.until(() => status(site)?.incomplete === undefined)
  expect((await restored(site)).point.defects).toEqual([])
})

test('a restore ends a transaction whose marker it lacks, and sets a group back', async () => {
  const site = await started()
  const producer = site.kafka.producer({ transactionalId: 'writer' })
  const transaction = await site.settle(producer.beginTransaction())
  await site.settle(transaction.send({ topic, messages: [{ value: 'open in the point' }] }))
  await inPoint(site)
  site.bucket.setFaults({ isDown: true, timeoutMs: 100 })
  await site.settle(transaction.commit())
  await site.send(late)
  const offsets = { groupId: 'ahead', topic, partitions: [{ partition: 0, offset: 14 }] }
  await site.settle(site.admin.setOffsets(offsets))
  await loseBroker3(site)

  const copy = await restored(site)
  const committed = await copy.settle(
    copy.admin.fetchOffsets({ groupId: 'ahead', topics: [topic] }),
  )
  expect(committed[0]?.partitions.map(({ offset }) => Number(offset))).toEqual([7])
  await copy.send(['after'])
  expect(await copy.readUpTo('after')).toEqual([...early, 'after'])
})

test('a leader that does not know its high watermark holds up no point', async () => {
  const configs = { ...onDisk, 'min.insync.replicas': '2' }
  const site = await startSite({ configs, replicas: [2, 3] })
  await site.send(early)
  await inPoint(site)
  site.cluster.crash(3, 'process')
  await site.settle(
    site.kafka
      .producer({ acks: 1, idempotent: false })
      .send({ topic, messages: [{ value: 'uncommitted' }] }),
  )
  await site.sleep(15_000)
  await site.settle(site.cluster.stop(2, 5_000))
  site.cluster.start(2)
  await site.until(() => site.findLeader() !== undefined)
  await site.sleep(5_000)
  expect(site.leader().leader?.clientHighWatermark()).toBeUndefined()
  expect(await inPoint(site)).toMatchObject({ incomplete: expect.stringContaining(topic) })
  site.cluster.start(3)
  await site.until(() => status(site)?.incomplete === undefined)
})
