// A store whose only complete replica is lost while another one is still copying it.

import type { ClaimedJob, FlowNode, JobOperation } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { add, StoreCluster } from './store-cluster.ts'

const data = 'A'.repeat(40_000)
const ids = Array.from({ length: 100 }, (_, i) => `job${i}`)

function node(id: string, dependsOn: number[]): FlowNode {
  const job = { id, name: id, data: null, rules: { priority: -1 } }
  return { ref: id, topic: 'r', partition: 0, dependsOn, job }
}

/** The store `r` is on the brokers 1 and 2, and broker 2 is down. */
async function withoutFollower() {
  const site = await StoreCluster.start({ brokers: 3 })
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
  const replicaOn = (brokerId: number) =>
    site.cluster.broker(brokerId)?.partitions.all.find(({ topicName }) => topicName === 'r')
  await site.until(() => site.leader('r')?.brokerId === 1)
  site.cluster.crash(2, 'process')

  /**
   * Adds and removes `length` large jobs, and applies `changes`, until all rows are logged again.
   * Elects broker 2 when it has the first of the copies.
   */
  const loseLeader = async (length: number, changes: JobOperation[] = []): Promise<void> => {
    const { log } = replicaOn(1)!
    const garbage = Array.from({ length }, (_, i) => `garbage${i}`)
    let copiesFrom: number
    do {
      for (const id of garbage) await site.alter([add(id, { data: data.repeat(20) })], 'r')
      copiesFrom = log.logEndOffset
      await site.alter([...garbage.map(id => ({ op: 'remove', id }) as const), ...changes], 'r')
      await site.runFor(8_000)
    } while (log.logStartOffset === 0)
    site.cluster.start(2)
    await site.until(() => (replicaOn(2)?.log.durableEndOffset ?? 0) > copiesFrom + 20)
    site.cluster.crash(1, 'process')
    await site.until(() => site.leader('r')?.brokerId === 2)
  }
  return { site, loseLeader }
}

test.each([
  ['cleaning', 1],
  ['a rewrite', 40],
])('after %s, an unclean leader keeps its whole jobs, and runs them', async (_, garbageJobs) => {
  const { site, loseLeader } = await withoutFollower()
  await site.alter([add('running')], 'r')
  const [running] = (await site.claim('w', { capacity: 1 }, 'r')).jobs as [ClaimedJob]
  await site.alter([{ op: 'flow', id: 'f', nodes: [node('first', []), node('second', [0])] }], 'r')
  await site.alter(
    ids.map((id, i) => add(id, { data, rules: { group: `g${i % 3}` } })),
    'r',
  )
  await loseLeader(garbageJobs)

  const counts = await site.counts('r')
  const { items } = await site.ask({ op: 'list', state: 'waiting', limit: 1_000 }, 'r')
  expect(counts).toEqual({ waiting: items.length, blocked: 1 })
  expect(items.length).toBeGreaterThan(10)
  expect(items.length).toBeLessThan(ids.length)

  const ran: ClaimedJob[] = []
  for (let jobs: readonly ClaimedJob[] = []; ran.length === 0 || jobs.length > 0;) {
    const outcomes = jobs.map(({ claim }) => ({ claim, is: 'completed' }) as const)
    jobs = (await site.claim('v', { outcomes, capacity: 1 }, 'r')).jobs
    ran.push(...jobs)
    if (ran.length === 0) break
  }
  expect(ran.map(({ id }) => id).sort()).toEqual([...items.map(({ id }) => id), 'second'].sort())
  expect(ran.map(({ id }) => id)).toContain(running.id)
  expect(ran.filter(job => ids.includes(job.id) && job.data !== data)).toEqual([])
  expect(await site.counts('r')).toEqual({ completed: ran.length })
  const statistics = await site.ask({ op: 'statistics', span: 'hour' }, 'r')
  expect(statistics?.lostAt).toBeDefined()
  expect(site.cluster.failures).toEqual([])
})

test('an unclean leader drops a job whose steps it lacks, which would run them again', async () => {
  const { site, loseLeader } = await withoutFollower()
  await site.alter([add('whole'), add('partial')], 'r')
  const signal = (id: string) => site.alter([{ op: 'signal', id, name: 's', value: '' }], 'r')
  await signal('whole')
  await site.alter(
    ids.map(id => add(id, { data })),
    'r',
  )
  await signal('partial')
  // Broker 2 gets this row of the job and the copy of its payload, but not that of its signal.
  await loseLeader(1, [{ op: 'update', id: 'partial', runAt: site.wallMs + 1e9 }])
  const found = await site.ask({ op: 'find', ids: ['whole', 'partial'] }, 'r')
  expect(found.map(job => job?.id)).toEqual(['whole', undefined])
})
