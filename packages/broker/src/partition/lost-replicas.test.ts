// How a broker handles replicas whose log is corrupt or may have lost records.

import { silentLogger } from '@klamm/base/env'
import { expect, test, vi } from 'vitest'
import { CrashEngine, keysOf, replace } from '../storage/testing/crash-engine.ts'
import { settled } from '../testing/turns.ts'
import { managed } from './testing/managed.ts'
import { appendTo } from './testing/replica.ts'

const segment = 'segment-0000000000'

type Broker = Awaited<ReturnType<typeof managed>>

/**
 * Runs broker 1 as the leader of `orders` with these replicas, appends three batches, and stops it.
 */
async function stopped(replicas: readonly number[] = [1, 2, 3]) {
  const engine = new CrashEngine()
  const first = await managed({ engine })
  const { cluster } = first
  first.begin()
  cluster.createPartition('orders', replicas)
  first.publish()
  const leading = present(first.partition('orders'))
  const { topicId, log } = leading
  for (let i = 0; i < 3; i++) {
    appendTo(log, 0, { values: ['some value'] })
    leading.leaderAppended(present(leading.leader))
    while (log.durableEndOffset < log.logEndOffset) await settled()
  }
  expect(log.logEndOffset).toBe(3)
  await first.stop()
  const restart = () => managed({ engine, cluster, incarnation: 100 })
  return { engine, cluster, restart, id: `${topicId}-0` }
}

/** Like `stopped`, with one byte of the second batch changed. Startup does not detect this. */
async function damaged(replicas?: readonly number[]) {
  const before = await stopped(replicas)
  await replace(before.engine, segment, 3, value => {
    value[value.length - 3] = (value.at(-3) ?? 0) ^ 1
    return value
  })
  return before
}

/** Like `stopped`, but the store can no longer read anything after the first batch. */
async function cutShort(replicas?: readonly number[]) {
  const before = await stopped(replicas)
  await replace(before.engine, segment, 2, value => value.fill(0, 60))
  return before
}

/** Like `damaged`, but a read has found the corruption and marked the log as corrupt. */
async function marked(replicas?: readonly number[]) {
  const before = await damaged(replicas)
  const second = await managed({ ...before, incarnation: 98 })
  second.begin()
  second.cluster.heartbeat(1)
  second.publish()
  present(second.partition('orders')).read(0, 1_000, 3, true)
  await second.stop()
  return before
}

test('at startup, keeps a corrupt log offline until it is reported and a new epoch starts', async () => {
  const { restart, cluster, id } = await marked()
  const { store, manager, begin, partition, reports, reported, publish } = await restart()
  expect(begin()).toEqual([])
  expect(reports.map(({ replicas }) => replicas)).toMatchObject([[{ partitionIndex: 0 }]])
  expect(manager.mayUnfence).toBe(false)
  expect(partition('orders')).toBeUndefined()
  expect([...store.corruptLogs.keys()]).toEqual([id])
  cluster.loseReplica(1, 'orders')
  // The controller has responded, but the metadata is stale: it still assumes that the log is
  // intact.
  expect(await reported()).toEqual([])
  expect(manager.mayUnfence).toBe(true)
  expect(store.corruptLogs.size).toBe(1)
  const { leader, leaderEpoch } = cluster.partition('orders')
  expect(publish()).toEqual([`follow orders ${leader} ${leaderEpoch}`])
  expect(partition('orders')?.log.logEndOffset).toBe(0)
  expect(store.corruptLogs.size).toBe(0)
})

test('if the new metadata arrives first, still waits for the controller’s response', async () => {
  const { restart, cluster } = await marked()
  const { begin, reported, publish, partition } = await restart()
  begin()
  cluster.loseReplica(1, 'orders')
  expect(publish()).toEqual([])
  const { leader, leaderEpoch } = cluster.partition('orders')
  expect(await reported()).toEqual([`follow orders ${leader} ${leaderEpoch}`])
  expect(partition('orders')?.log.logEndOffset).toBe(0)
})

test('the only replica stays offline and keeps its log until an unclean election', async () => {
  const { restart, cluster, id } = await marked([1])
  using logged = vi.spyOn(silentLogger, 'error')
  const { store, begin, reported, publish, partition } = await restart()
  begin()
  cluster.loseReplica(1, 'orders')
  await reported()
  cluster.heartbeat(1)
  expect(publish()).toEqual([])
  expect(cluster.partition('orders').leader).toBe(-1)
  expect([...store.corruptLogs.keys()]).toEqual([id])
  expect(logged).toHaveBeenLastCalledWith(
    expect.stringMatching(/klamm log dump.*klamm leader elect --unclean.*deletes/),
    { topic: 'orders', partition: 0 },
  )
  const request = { electionType: 'unclean', partitions: undefined } as const
  cluster.commit(cluster.controller.electLeaders(request))
  expect(publish()).toEqual(['unfollow orders', 'leads orders'])
  expect(partition('orders')?.log.logEndOffset).toBe(0)
})

test('corruption found by a read ends leadership immediately, and is recorded on disk', async () => {
  const { restart, cluster, engine, id } = await damaged()
  const broker = await restart()
  await leads(broker)
  const { store, partition, reports, reported, publish } = broker
  const leading = present(partition('orders'))
  const told: string[] = []
  leading.whenCommitted(9, error => told.push(error))
  // The first batch is intact.
  expect(leading.read(0, 1, 3, true)?.nextOffset).toBe(1)
  expect(leading.read(0, 1_000, 3, true)).toBeUndefined()
  expect(told).toEqual(['KAFKA_STORAGE_ERROR'])
  expect(partition('orders')).toBeUndefined()
  expect(leading.readable()).toBeUndefined()
  expect(reports).toHaveLength(1)
  expect(broker.manager.mayUnfence).toBe(true)
  await store.close()
  const again = await managed({ engine, cluster, incarnation: 101 })
  expect([...again.store.corruptLogs.keys()]).toEqual([id])
  // The original partition manager continues as if the store had not been closed.
  expect(await reported()).toEqual(['unfollow orders', 'led orders'])
  expect(publish()).toEqual([])
})

test('a broker that stale metadata names as leader does not lead with an empty log', async () => {
  const { restart, cluster } = await damaged()
  const broker = await restart()
  await leads(broker)
  const { partition, reported, publish } = broker
  partition('orders')?.read(0, 1_000, 3, true)
  cluster.loseReplica(1, 'orders')
  expect(await reported()).toEqual(['unfollow orders', 'led orders'])
  expect(partition('orders')).toBeUndefined()
  const { leader, leaderEpoch } = cluster.partition('orders')
  expect(leader).not.toBe(1)
  expect(publish()).toEqual([`follow orders ${leader} ${leaderEpoch}`])
  expect(partition('orders')?.log.logEndOffset).toBe(0)
})

test('does not write to a store that lost its tail until all its replicas are reported', async () => {
  const { restart, cluster, engine, id } = await cutShort()
  cluster.createPartition('later', [2, 1])
  const keys = await keysOf(engine, segment)
  const { store, manager, begin, reports, reported, publish, partition } = await restart()
  expect(begin()).toEqual([])
  await settled()
  // Replicas without a log are reported too, because their whole log may have been lost.
  expect(reports[0]?.replicas).toHaveLength(2)
  expect(manager.mayUnfence).toBe(false)
  expect(store.endSequence).toBeGreaterThan(keys.length)
  expect(store.logIds()).toEqual([id])
  const unwritten = store.endSequence
  for (const name of ['orders', 'later']) cluster.loseReplica(1, name)
  publish()
  await settled()
  expect(store.endSequence).toBe(unwritten)
  const events = await reported()
  expect(events.map(event => event.split(' ', 2).join(' '))).toEqual([
    'follow later',
    'follow orders',
  ])
  expect(manager.mayUnfence).toBe(true)
  // The remaining records are valid and need not be fetched again.
  expect(partition('orders')?.log.logEndOffset).toBe(1)
})

test('deletes the offline corrupt log if its topic is deleted in the meantime', async () => {
  const { restart, cluster, id } = await marked()
  const { store, begin, reported, publish } = await restart()
  begin()
  const topicId = id.slice(0, -2)
  cluster.commit(cluster.controller.deleteTopics([{ topicId, name: undefined }]))
  expect(publish()).toEqual([])
  await settled()
  expect([store.logIds(), store.corruptLogs.size]).toEqual([[], 0])
  expect(await reported()).toEqual([])
})

test('without corruption, reports nothing and opens the replicas immediately', async () => {
  const { restart } = await stopped()
  const { manager, begin, reports, partition } = await restart()
  expect(manager.mayUnfence).toBe(true)
  expect(begin()).toEqual(['follow orders 2 1'])
  expect(reports).toEqual([])
  expect(partition('orders')?.log.logEndOffset).toBe(3)
})

/** Puts broker 1 back in the ISR and makes it the leader of `orders` again. */
async function leads({ cluster, begin, publish, partition }: Broker) {
  begin()
  cluster.proposeIsr('orders', [1, 2, 3])
  cluster.commit(cluster.controller.balanceLeaders(1))
  publish()
  expect(partition('orders')?.leader).toBeDefined()
}

function present<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the value must be defined')
  return value
}
