// Undos in real threads, and what the `klamm` command shows of undos and rollbacks.

import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const patiently = { timeout: 60_000 }
let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1, durability: 'memory' })
})

afterAll(() => cluster?.close())

const run = async (...args: string[]) =>
  (await klamm(...args, '--brokers', cluster.bootstrapServers.join())).out

test('a module handler is undone after a crash, and after a cancellation with its children', async () => {
  const kafka = cluster.client()
  await using parcels = await kafka.queue('parcels')
  await using orders = await kafka.queue('orders', { attempts: 1 })
  orders.worker(new URL('../queue-handlers/saga.ts', import.meta.url)).on('error', () => {})
  const logOf = async (id: string) => (await orders.getJob(id))?.log.map(({ text }) => text)
  const crashed = await orders.add('crash', 'up')
  await expect(crashed.waitUntilFinished()).rejects.toThrow('exited')
  expect(await logOf(crashed.id)).toEqual(['refund 2', 'release 1'])

  const { id } = await orders.add('wait', 'down')
  await expect.poll(() => parcels.getJobCounts(), patiently).toMatchObject({ waiting: 1 })
  await run('queue', 'cancel', 'orders', id, '--children')
  await expect(orders.waitUntilFinished(id)).rejects.toThrow('the bank is down')
  await expect.poll(() => parcels.getJobCounts(), patiently).toMatchObject({ waiting: 0 })
  expect(await run('queue', 'job', 'orders', id, '--format', 'table')).toMatch(
    /charge +failed\s+reserve +pending/,
  )
  await run('queue', 'retry', 'orders', id, '--force')
  await expect(orders.waitUntilFinished(id)).rejects.toThrow('cancelled')
  expect(await logOf(id)).toEqual(['release 1'])
})

test('the health of the cluster names a job that a rollback has left behind', async () => {
  await using old = await cluster.client().queue('rolled-back')
  await using bad = await cluster.client().queue('rolled-back', { version: 2 })
  await bad.add('job', {}, { jobId: 'left-behind' })
  old.worker(() => {})
  await expect.poll(() => run('cluster', 'health'), patiently).toContain('left-behind')
})
