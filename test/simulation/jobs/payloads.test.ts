// The data of jobs that rows refer to in the log.

import { AlterJobs, headerText, isControlBatch, readRecords } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { batchesOf } from '../checkers/log-reading.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'

const dataOf = (id: string, bytes: number) => base64(id.padEnd(bytes, '.'))

/** Adds and removes jobs until the leader has deleted all that its log has now. */
async function churn(site: StoreCluster, topic = 'q'): Promise<void> {
  const { logEndOffset } = site.leader(topic)!.log
  const job = { data: dataOf('', 500_000), runAt: site.wallMs + 1e9 }
  while (site.leader(topic)!.log.logStartOffset < logEndOffset) {
    await site.alter([add('churn', job)], topic)
    await site.alter([{ op: 'remove', id: 'churn' }], topic)
    await site.runFor(1_000)
  }
}

function visibleIds(site: StoreCluster) {
  const leader = site.leader()!
  return [...batchesOf(leader, 0, leader.log.logEndOffset)]
    .filter(({ header }) => !isControlBatch(header))
    .flatMap(({ bytes }) => [...readRecords(bytes)])
    .map(({ headers }) => headerText(headers, 'klamm.id'))
}

test.each([200, 20_000])('the log has the data of a job of %i bytes once', async bytes => {
  const site = await StoreCluster.start()
  const ids = Array.from({ length: 100 }, (_, i) => `job${i}`)
  await site.alter(ids.map(id => add(id, { data: dataOf(id, bytes) })))
  expect(site.leader()!.log.sizeBytes).toBeLessThan(ids.length * (bytes + 250))
  expect(visibleIds(site)).toEqual(ids)
  expect((await site.ask({ op: 'summary' })).bytes).toBeGreaterThan(ids.length * bytes)
  const { jobs } = await site.claim('w', { capacity: 50 })
  expect(jobs.map(({ data }) => data)).toEqual(ids.slice(0, 50).map(id => dataOf(id, bytes)))
})

test('a worker is told of a cancelled job whose data is no longer cached', async () => {
  const site = await StoreCluster.start()
  const data = dataOf('large', 20_000)
  await site.alter([add('large', { data })])
  await site.runFor(1_000)
  await site.alter([{ op: 'cancel', id: 'large' }])
  await site.runFor(1_000)
  await site.alter([add('other', { runAt: site.wallMs + 1e9 })])
  const { skipped } = await site.claim('w', { capacity: 1, wantsSkipped: true })
  expect(skipped?.map(job => job.data)).toEqual([data])
  expect(site.cluster.failures).toEqual([])
})

test('old jobs keep their data when the log is deleted, and no consumer sees them again', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  const headers = [['trace', base64('{1}')]] as const
  const payloads = {
    dead: { data: dataOf('dead', 300) },
    keyed: { data: dataOf('keyed', 30_000), key: base64('key'), headers },
    delayed: { data: dataOf('delayed', 30_000) },
    updated: { data: dataOf('updated', 9_000), headers },
    replaced: { data: dataOf('replaced', 400) },
    shrunk: { data: base64('shrunk') },
  }
  const first = dataOf('first', 5_000)
  await site.alter([add('dead', { ...payloads.dead, rules: { attempts: 1 } })])
  const { jobs: failing } = await site.claim('v', { capacity: 1 })
  const outcomes = failing.map(({ claim }) => ({ claim, is: 'failed', error: 'no' }) as const)
  await site.claim('v', { outcomes })
  await site.alter([
    add('keyed', payloads.keyed),
    add('delayed', { ...payloads.delayed, runAt: site.wallMs + 1e9 }),
    add('updated', { data: first, headers }),
    add('shrunk', { data: first }),
    add('replaced', { data: first }),
    { op: 'update', id: 'replaced', ...payloads.replaced },
    add('removed', { data: first }),
    { op: 'remove', id: 'removed' },
  ])
  await site.alter([
    { op: 'update', id: 'updated', data: payloads.updated.data },
    { op: 'update', id: 'shrunk', ...payloads.shrunk },
  ])
  await churn(site)
  expect(visibleIds(site)).toEqual([])

  const { brokerId } = site.leader()!
  site.cluster.crash(brokerId, 'process')
  await site.alter([
    { op: 'promote', id: 'delayed' },
    { op: 'retry', id: 'dead' },
  ])
  const { jobs } = await site.claim('w', { capacity: 10 })
  const found = jobs.map(({ id, data, key, headers }) => [id, { data, key, headers }])
  expect(Object.fromEntries(found)).toEqual(payloads)
  expect(visibleIds(site)).toEqual(['delayed'])
  expect(site.cluster.failures).toEqual([])
})

/**
 * Broker 1 has copied the data of 55 jobs to `from`, and deleted up to `start`. Broker 2 is down.
 */
async function reclaimedWithoutFollower() {
  const site = await StoreCluster.start({ brokers: 3, disk: { capacityBytes: 2 ** 40 } })
  const configs = {
    'klamm.queue.store': true,
    'klamm.queue.group': 'r',
    'min.insync.replicas': 1,
    'unclean.leader.election.enable': true,
  }
  const replicaAssignment = [{ partition: 0, replicas: [1, 2] }]
  await site.settle(
    site.admin.createTopics({ topics: [{ topic: 'r', configs, replicaAssignment }] }),
  )
  const logOn = (brokerId: number) =>
    site.cluster.broker(brokerId)?.partitions.all.find(({ topicName }) => topicName === 'r')?.log
  const ids = Array.from({ length: 100 }, (_, i) => `job${i}`)
  const updates = ids.slice(55).map(id => ({ op: 'update', id, data: dataOf(id, 60_000) }) as const)
  await site.alter(
    ids.map(id => add(id, { data: dataOf(id, 60_000) })),
    'r',
  )
  await site.alter([...updates, ...updates], 'r')
  // The removals make the leader copy the oldest jobs, while the follower is away.
  const from = logOn(1)!.logEndOffset
  const removals = ids.slice(55).map(id => ({ op: 'remove', id }) as const)
  await site.runFor(5_000)
  expect(logOn(1)!.logStartOffset).toBe(0)
  site.cluster.crash(2, 'process')
  await site.alter(removals, 'r')
  await site.until(() => logOn(1)!.logStartOffset > 55)
  const start = logOn(1)!.logStartOffset
  expect(start).toBeLessThanOrEqual(from)
  return { site, logOn, from, start, ids: ids.slice(0, 55) }
}

test('an unclean leader that lacks the copies keeps its data, and so does the old leader', async () => {
  const { site, logOn, from, ids } = await reclaimedWithoutFollower()
  site.cluster.start(2)
  await site.until(() => (logOn(2)?.durableEndOffset ?? 0) > from + 5)
  site.cluster.crash(1, 'process')
  await site.until(() => site.leader('r')?.brokerId === 2)
  expect(logOn(2)!.logEndOffset).toBeLessThan(from + 55)
  const found = await site.ask({ op: 'find', ids: ['job54'], parts: ['data'] }, 'r')
  expect(found[0]?.payload?.data).toBe(dataOf('job54', 60_000))
  expect(await site.counts('r')).toEqual({ waiting: 55 })

  const logStartOffset = logOn(2)!.logStartOffset
  site.cluster.start(1)
  await site.until(() => site.leader('r')?.leader?.partition.isr.length === 2)
  expect([1, 2].map(id => logOn(id)!.logStartOffset)).toEqual([logStartOffset, logStartOffset])
  site.cluster.crash(2, 'process')
  for (const id of ids) {
    const [job] = await site.ask({ op: 'find', ids: [id], parts: ['data'] }, 'r')
    expect(job?.payload?.data === dataOf(id, 60_000), id).toBe(true)
  }
  expect(await site.counts('r')).toEqual({ waiting: 55 })
  expect(site.cluster.failures).toEqual([])
})

test('a follower with a full disk deletes the log without waiting for the copies', async () => {
  const { site, logOn, from, start } = await reclaimedWithoutFollower()
  site.cluster.node(2).disk.fillUpTo(8 * 1024 * 1024)
  site.cluster.start(2)
  await site.until(() => logOn(2)?.logStartOffset === start)
  expect(logOn(2)!.logEndOffset).toBeLessThan(from + 55)
})

test("a store is not compacted when that becomes the brokers' default", async () => {
  const site = await StoreCluster.start()
  const configs = { 'log.cleanup.policy': 'compact' }
  await site.settle(site.admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] }))
  await site.until(() => site.leader('dlq.q')?.config.isCompacted === true)
  expect(site.leader()!.config.isCompacted).toBe(false)
})

test('keys and headers count toward the size of a batch that rows refer to', async () => {
  const site = await StoreCluster.start()
  const headers = [['trace', dataOf('', 3_000)]] as const
  const job = { data: dataOf('', 200), key: dataOf('', 3_000), headers }
  await site.alter([add('a', job), add('b', job), add('c', job)])
  const leader = site.leader()!
  const batches = [...batchesOf(leader, 0, leader.log.logEndOffset)]
  const ordinary = batches.filter(({ header }) => !isControlBatch(header))
  expect(ordinary.map(({ header }) => header.recordCount)).toEqual([1, 1, 1])
})

test('a store that has become quiet gives back the space of its finished jobs', async () => {
  const site = await StoreCluster.start()
  const ids = Array.from({ length: 40 }, (_, i) => `job${i}`)
  for (const id of ids) await site.alter([add(id, { data: dataOf(id, 500_000) })])
  await site.alter(ids.slice(16).map(id => ({ op: 'remove', id })))
  await site.runFor(15_000)
  const { log } = site.leader()!
  expect(log.sizeBytes).toBeLessThan(17 * 500_000)
  const { logEndOffset } = log
  await site.runFor(60_000)
  expect(log.logEndOffset).toBe(logEndOffset)
})

test('data beside the JSON is refused unless it belongs to a job and is within the limit', async () => {
  const site = await StoreCluster.start()
  const job = { op: 'add', job: { id: 'a', name: 'job', data: true } }
  const send = (operations: unknown[], sizes: number[]) => {
    const data = sizes.map(size => new Uint8Array(size))
    return site.settle(site.send(AlterJobs, 'q', () => ({ operations }), '', data))
  }
  await expect(send([job, job], [10])).rejects.toThrow('must belong to one added job')
  await expect(send([null, { op: 'add' }], [10])).rejects.toThrow('must belong to one added job')
  await expect(send([job], [9_000_000])).rejects.toThrow('MESSAGE_TOO_LARGE')
  expect(await send([job], [])).toMatchObject([{ refused: 'INVALID_REQUEST' }])
  expect(await send([job], [1_048_577])).toMatchObject([{ refused: 'MESSAGE_TOO_LARGE' }])
  expect(await site.counts()).toEqual({})
  expect(await send([job], [3])).toEqual([true])
  expect((await site.claim('w', { capacity: 1 })).jobs).toMatchObject([{ data: 'AAAA' }])
})
