// A job store through its own requests, in virtual time.

import {
  AlterJobs,
  isControlBatch,
  readBatchHeader,
  readRecords,
  splitBatches,
} from '@klamm/protocol'
import type { ClaimedJob, JobOutcome } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { add, base64, StoreCluster } from './store-cluster.ts'

const idsOf = (jobs: readonly { id: string }[]) => jobs.map(({ id }) => id)
const completed = ({ claim, id }: ClaimedJob): JobOutcome => ({
  claim,
  is: 'completed',
  result: base64(id),
})
const failed = ({ claim }: ClaimedJob): JobOutcome => ({ claim, is: 'failed', error: 'no' })
const many = (count: number, prefix = 'j') =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`)

function valuesIn(site: StoreCluster, topic: string): string[] {
  const { log } = site.leader(topic)!
  return log
    .read(log.logStartOffset, 1e9, log.logEndOffset, true)
    .chunks.flatMap(splitBatches)
    .filter(batch => !isControlBatch(readBatchHeader(batch)))
    .flatMap(batch => [...readRecords(batch)].map(({ value }) => Buffer.from(value!).toString()))
}

/** Completes jobs until none is left, and returns their ids. */
async function work(site: StoreCluster, topic = 'q', capacity = 500): Promise<string[]> {
  const ids: string[] = []
  for (let outcomes: JobOutcome[] = []; ;) {
    const { jobs } = await site.claim('w', { outcomes, capacity }, topic)
    if (jobs.length === 0) return ids
    ids.push(...idsOf(jobs))
    outcomes = jobs.map(completed)
  }
}

test('jobs run by priority, and a plain consumer sees each when it is due', async () => {
  const site = await StoreCluster.start()
  const late = add('late', { runAt: site.wallMs + 5_000 })
  await site.alter([add('a'), late, add('urgent', { rules: { priority: -5 } })])
  expect(valuesIn(site, 'q')).toEqual(['a', 'urgent'])
  expect(await work(site)).toEqual(['urgent', 'a'])
  await site.runFor(5_000)
  expect(valuesIn(site, 'q')).toEqual(['a', 'urgent', 'late'])
  expect(await site.counts()).toEqual({ waiting: 1, completed: 2 })
  const [found, unknown] = await site.ask({ op: 'find', ids: ['a', 'b'], parts: ['result'] })
  expect([found?.result, unknown]).toEqual([base64('a'), null])
})

test('a claim outlives its leader, and a repeated outcome has one effect', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.alter([add('a')])
  const { jobs } = await site.claim('w', { capacity: 1 })
  site.cluster.node(site.leader()!.brokerId).crash()
  expect((await site.claim('other', { capacity: 1 })).jobs).toEqual([])
  for (const _ of [1, 2]) {
    expect((await site.claim('w', { outcomes: jobs.map(completed) })).outcomes).toEqual([
      'completed',
    ])
  }
  expect((await site.ask({ op: 'summary' })).totals.completed).toBe(1)
})

test('a job of a crashed worker runs again, and one that keeps failing is copied to the dead letter topic', async () => {
  const site = await StoreCluster.start({ group: { 'klamm.attempts': 2 } })
  await site.alter([add('a')])
  await site.claim('crashes', { capacity: 1 })
  site.disconnect('crashes')
  await site.runFor(5_100)
  const { jobs } = await site.claim('w', { capacity: 1 })
  expect(jobs).toMatchObject([{ id: 'a', attemptsMade: 1 }])
  expect((await site.claim('w', { outcomes: jobs.map(failed) })).outcomes).toEqual(['dead'])
  await site.runFor(500)
  expect(valuesIn(site, 'dlq.q')).toEqual(['a'])
  const [job] = await site.ask({ op: 'find', ids: ['a'], parts: ['attempts'] })
  expect(job?.attempts?.map(({ worker }) => worker)).toEqual(['crashes', 'w'])
})

test('groups take turns within their limits', async () => {
  const site = await StoreCluster.start({ group: { 'klamm.groups.concurrency': 2 } })
  const of = (group: string, count: number) =>
    many(count, group).map(id => add(id, { rules: { group } }))
  await site.alter([...of('big', 3_000), ...of('small', 1)])
  expect(idsOf((await site.claim('w', { capacity: 10 })).jobs)).toEqual(['big0', 'small0', 'big1'])
  await site.configure({ 'klamm.groups.concurrency': 3 })
  expect(idsOf((await site.claim('w', { capacity: 10 })).jobs)).toEqual(['big2'])
})

test('produced records become jobs, and an open transaction delays no other', async () => {
  const site = await StoreCluster.start()
  const transactional = site.kafka.producer({ transactionalId: 't' })
  const send = (to: Pick<typeof transactional, 'send'>, value: string) =>
    site.settle(to.send({ topic: 'q', messages: [{ value, headers: { 'klamm.id': value } }] }))
  const aborted = await site.settle(transactional.beginTransaction())
  await send(aborted, 'aborted')
  await site.settle(aborted.abort())
  const open = await site.settle(transactional.beginTransaction())
  await send(open, 'committed')
  await send(site.kafka.producer(), 'plain')
  expect(await work(site)).toEqual(['plain'])
  await site.settle(open.commit())
  await site.runFor(200)
  expect(await work(site)).toEqual(['committed'])
})

test('a flow crosses queues, and a step waits for its child', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.create('r')
  const node = (ref: string, topic: string, dependsOn: number[]) => ({
    ...{ ref, topic, partition: 0, dependsOn },
    job: { id: ref, name: ref, data: null },
  })
  const nodes = [node('a', 'q', []), node('b', 'r', [0]), node('c', 'q', [0, 1])]
  expect(await site.alter([{ op: 'flow', id: 'f', nodes }])).toEqual([true])
  expect(await work(site)).toEqual(['a'])
  await site.runFor(200)
  expect(await work(site, 'r')).toEqual(['b'])
  await site.runFor(200)
  const { items } = await site.ask({ op: 'dependencies', id: 'c', limit: 10 })
  expect(items.map(({ result }) => result)).toEqual([base64('a'), base64('b')])
  const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
  const { topic, partition, job } = node('child', 'r', [])
  const waits = [{ kind: 'invoke', name: 's', topic, partition, job }] as const
  await site.claim('w', { outcomes: [{ claim, is: 'suspended', waits }] })
  await site.runFor(200)
  expect(await work(site, 'r')).toEqual(['child'])
  const { jobs } = await site.claim('w', { capacity: 1, waitMs: 1_000 })
  expect(jobs[0]?.steps).toMatchObject([{ name: 's', value: base64('child') }])
})

test('the log follows the live jobs, and a replica that starts from it has them all', async () => {
  const site = await StoreCluster.start({ brokers: 3, group: { 'klamm.history.jobs': 10 } })
  await site.alter(many(300, 'kept').map(id => add(id, { runAt: site.wallMs + 86_400_000 })))
  const away = site.cluster.brokerIds.find(id => id !== site.leader()!.brokerId)!
  site.cluster.node(away).crash()
  for (let round = 0; round < 3; round++) {
    await site.alter(many(1_000).map(id => add(id, { data: 'x'.repeat(400) })))
    expect((await work(site)).length).toBe(1_000)
    await site.runFor(10_000)
  }
  expect(site.leader()!.log.sizeBytes).toBeLessThan(700_000)
  site.cluster.start(away)
  await site.until(() => site.leader()?.isFullyReplicated === true)
  const move = { topic: 'q', partition: 0, replicas: [away] }
  await site.settle(site.admin.alterPartitionReassignments([move]))
  await site.until(() => site.leader()?.brokerId === away)
  expect(await site.counts()).toEqual({ delayed: 300, completed: 10 })
  const { items } = await site.ask({ op: 'list', state: 'delayed', limit: 1_000, parts: ['data'] })
  expect(items.map(({ payload }) => payload?.data)).toEqual(many(300, 'kept').map(base64))
})

test('invalid input is refused with its place, and changes nothing', async () => {
  const site = await StoreCluster.start()
  const results = await site.alter([
    add('a', { rules: { attempts: 0 } }),
    add('b', { data: 'x'.repeat(1_500_000) }),
    add('c'),
  ])
  expect(results).toMatchObject([
    { message: 'operation.job.rules.attempts must be an integer from 1 to 1000' },
    { refused: 'MESSAGE_TOO_LARGE' },
    true,
  ])
  await expect(site.settle(site.send(AlterJobs, 'q', () => null))).rejects.toThrow('an object')
  await expect(site.alter([add('a')], 'dlq.q')).rejects.toThrow('is not a job store')
  expect(await site.counts()).toEqual({ waiting: 1 })
})
