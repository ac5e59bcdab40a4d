// The leader of a replicated partition delivers records only under a lease (SHR-6).

import type { ErrorName } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { batchOf } from '../partition/testing/replica.ts'
import { ack, ShareBroker, topicIds } from './testing/share-broker.ts'

const jobs = (count: number) => batchOf({ values: Array.from({ length: count }, () => 'job') })

const priorities = { 'klamm.priority.topics': 'jobs.high,jobs' }

async function started(replicas = [1, 2], configs = {}) {
  const broker = await ShareBroker.open(configs)
  broker.newLeaderEpoch(replicas)
  const member = await broker.join('a', ['jobs', 'jobs.high'])
  await broker.append([jobs(5)])
  return { broker, persister: broker.persister, member }
}

test('a leader that was replaced delivers nothing after its lease has expired', async () => {
  const { broker, persister, member } = await started()
  expect(await member.acquired(1)).toEqual(['0-0 x1'])
  persister.gate = Promise.resolve('FENCED_LEADER_EPOCH')
  await broker.pass(250)
  expect(await member.take(1)).toMatchObject({ acquired: [], error: 'NOT_LEADER_OR_FOLLOWER' })
})

test('a new leader waits for the previous leader’s lease to expire', async () => {
  const { broker, member } = await started()
  await member.take(1)
  broker.newLeaderEpoch([1, 2])
  let acquired: string[] | undefined
  void member.acquired(1, { maxWaitMs: 5_000 }).then(result => {
    acquired = result
  })
  await broker.pass(0)
  await broker.pass(250)
  expect(acquired).toBeUndefined()
  await broker.pass(20)
  expect(acquired).toEqual(['0-0 x1'])
})

test('acknowledgements renew the lease, and a fetch that finds no records writes nothing', async () => {
  const { broker, persister, member } = await started()
  await member.take(1)
  const { writeCount } = persister
  for (let offset = 1; offset < 5; offset++) {
    await broker.pass(1_000)
    await member.acknowledge(ack('accept', offset - 1))
    expect(await member.acquired(1)).toEqual([`${offset}-${offset} x1`])
  }
  await broker.pass(1_000)
  expect(await member.acquired(1)).toEqual([])
  expect(persister.writeCount - writeCount).toBe(4)
})

test('a partition with one replica needs no lease', async () => {
  const { persister, member } = await started([1])
  expect(await member.acquired(1)).toEqual(['0-0 x1'])
  expect(persister.writeCount).toBe(0)
  await member.acknowledge(ack('accept', 0))
  expect(persister.leaseMs).toBe(0)
})

test('delivers the higher-priority topic first even if only the lower one has a lease', async () => {
  const { broker, member } = await started([1, 2], priorities)
  await member.take(1)
  await broker.append([jobs(1)], 'jobs.high')
  expect((await member.take(1)).topicId).toBe(topicIds['jobs.high'])
})

test('delivers the higher priority first even if its lease expires during another renewal', async () => {
  const { broker, persister, member } = await started([1, 2], priorities)
  await member.take(5)
  await broker.pass(100)
  await broker.append([jobs(2)], 'jobs.high')
  await member.take(1)
  await broker.pass(248)
  await broker.append([jobs(1)])
  const gate = Promise.withResolvers<ErrorName>()
  persister.gate = gate.promise
  const taken = member.take(1, { maxWaitMs: 500 })
  await broker.pass(5)
  gate.resolve('NONE')
  expect((await taken).topicId).toBe(topicIds['jobs.high'])
})

test('an acknowledgement does not cancel a fetch that waits for a lease renewal', async () => {
  const { broker, persister, member } = await started()
  await member.take(1)
  await broker.pass(1_000)
  const gate = Promise.withResolvers<ErrorName>()
  persister.gate = gate.promise
  const acquired = member.acquired(1)
  await broker.pass(0)
  const acknowledged = member.acknowledge(ack('accept', 0))
  await broker.pass(0)
  gate.resolve('NONE')
  expect([await acquired, await acknowledged]).toEqual([['1-1 x1'], 'NONE'])
})

test('records that wait for the rate limit do not renew the lease', async () => {
  const rate = { 'klamm.rate.max': 2, 'klamm.rate.window.ms': 60_000 }
  const { broker, persister, member } = await started([1, 2], rate)
  await member.take(5)
  await broker.pass(1_000)
  const { writeCount } = persister
  expect([await member.acquired(1), persister.writeCount]).toEqual([[], writeCount])
})

test('a fetch waits at most a second for a renewal, and slow writes get a longer lease', async () => {
  const { broker, persister, member } = await started()
  const slowWrite = async () => {
    const gate = Promise.withResolvers<ErrorName>()
    persister.gate = gate.promise
    await broker.pass(0)
    return gate
  }
  let gate = await slowWrite()
  const first = member.acquired(1)
  await broker.pass(1_000)
  expect(await first).toEqual([])
  const second = member.acquired(1, { maxWaitMs: 60_000 })
  // The writes store leases of 250, 500, 1,000 and 2,000 ms, and each takes a second.
  for (let i = 0; i < 3; i++) {
    const previous = gate
    gate = await slowWrite()
    previous.resolve('NONE')
    await broker.pass(1_000)
  }
  gate.resolve('NONE')
  expect(await second).toEqual(['0-0 x1'])
  expect(persister.leaseMs).toBe(2_000)
})
