// Patches, failed replays and undos in module handlers, which need real threads.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
const handler = new URL('../queue-handlers/builds.ts', import.meta.url)
const wait = { timeout: 60_000 }

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ zones: 1, durability: 'memory' })
})

afterAll(async () => {
  await cluster?.close()
})

test('jobs keep their branches, and outlast a build that throws in their replay', async () => {
  await using queue = await cluster.client().queue<string>('orders', { attempts: 1 })
  const file = join(directory, 'build')
  const ids = ['old', 'new', 'decline']
  queue.worker(handler, { concurrency: 1 }).on('failed', () => {})
  for (const jobId of ids) {
    writeFileSync(file, jobId)
    await queue.add(jobId, file, { jobId })
    await expect.poll(() => queue.getJob(jobId), wait).toMatchObject({ state: 'suspended' })
  }
  writeFileSync(file, 'broken')
  for (const id of ids) {
    await queue.signal(id, 'go')
    const held = { step: 'go', error: 'TypeError: no card' }
    await expect.poll(() => queue.getJob(id), wait).toMatchObject({ held })
  }
  writeFileSync(file, 'new')
  for (const id of ids) await queue.retry(id)
  const ends = await Promise.all(ids.map(id => queue.waitUntilFinished(id).catch(String)))
  expect(ends).toEqual(['charge', 'pay', expect.stringContaining('declined')])
})

test('the run for the undos returns its resources', async () => {
  await using queue = await cluster.client().queue<string>('loans', { attempts: 1 })
  const file = join(directory, 'pool')
  queue.worker(handler, { concurrency: 1 }).on('failed', () => {})
  await expect((await queue.add('borrow', file)).waitUntilFinished()).rejects.toThrow('declined')
  await expect.poll(() => readFileSync(file, 'utf8'), wait).toBe('released;released;')
})
