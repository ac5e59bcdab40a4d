import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { type PoisonOptions, runPoisonJobs } from './poison-jobs.ts'
import { shareConfigs } from './share-options.ts'

test.each<[PoisonOptions, number]>([
  [{ attempts: [5] }, 5],
  [{ attempts: [3], rounds: 3 }, 3],
  [{ attempts: [2] }, 3],
  [{ attempts: [1] }, 3],
  [{ attempts: [1], concurrency: 1 }, 2],
  [{ attempts: [2], concurrency: 1, workers: 3 }, 2],
  [{ attempts: [3], processes: 3, rounds: 3 }, 3],
  [{ attempts: [3], workers: 2, partitions: 3, brokerIds: [1, 2, 3], killAfterMs: 0 }, 3],
  [{ attempts: [5, 1] }, 5],
  [{ attempts: [3], poison: [2, 7, 12], rounds: 2 }, 7],
])('only the jobs that kill their process become dead letters: %j', async (options, kills) => {
  expect(await runPoisonJobs(1, options)).toBe(kills)
  expect(await runPoisonJobs(1, { ...options, isStore: true })).toBe(kills)
})

test.each([
  // Its retry is due while a job of the other queue runs alone, or just before that could start.
  { backoffMs: 6_000, killAfterMs: 200 },
  { backoffMs: 5_500, killAfterMs: 900 },
])('nor does a job that throws before the kill take others with it: %j', async options => {
  const given = {
    ...options,
    attempts: [3, 1],
    concurrency: 1,
    poison: [0],
    isStore: true,
    throwsFirst: true,
  }
  expect(await runPoisonJobs(1, given)).toBe(3)
})

test('a suspect that waits for a suspect of another queue does not block it for good', async () => {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const brokers = ['broker-1:9092']
  const share = { consumerCount: 1, lockMs: 30_000, window: 2_000, attempts: 2 }
  const cluster = new SimCluster({ world, brokerIds: [1], config: new Map(shareConfigs(share)) })
  cluster.start(1)
  await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const kafka = new Kafka({ brokers, env: world.node('operator').start() })
  const parents = await scheduler.settle(kafka.queue<string>('parents', { attempts: 2 }))
  const children = await scheduler.settle(kafka.queue('children', { attempts: 2 }))
  const child = await scheduler.settle(children.add('child', 1))
  const parent = await scheduler.settle(parents.add('parent', child.id))
  const node = world.node('worker')
  const start = async (): Promise<void> => {
    const env = node.start()
    const own = new Kafka({ brokers, env })
    const [first, second] = [await own.queue<string>('parents'), await own.queue('children')]
    first.worker(({ data }) => second.waitUntilFinished(data))
    await env.clock.sleep(1_000)
    second.worker(() => env.clock.sleep(10_000).then(() => 'done'))
  }
  void start()
  await scheduler.runFor(6_000)
  node.crash('process')
  void start()
  expect(await scheduler.settle(parent.waitUntilFinished({ timeoutMs: 120_000 }), 200_000)).toBe(
    'done',
  )
})
