// The batches of a job store leave the cache soon, so that they die in V8's young generation.

import { expect, onTestFinished, test, vi } from 'vitest'
import { TailCache } from '../../../packages/broker/src/storage/segments/tail-cache.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'

test('no replica caches a batch for seconds, and claims still get the data', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  const cached = vi.spyOn(TailCache.prototype, 'add')
  onTestFinished(() => cached.mockRestore())
  const data = base64('x'.repeat(200))
  await site.alter([add('first', { data })])
  const batches = cached.mock.calls.flat().filter(({ state }) => state.id === site.leader()?.key)
  const holders = () => new Set(batches.filter(each => !each.isEvicted).map(each => each.state))
  expect(holders().size).toBe(3)
  for (let i = 0; i < 3; i++) {
    await site.runFor(300)
    await site.alter([add(`later${i}`)])
  }
  expect(holders().size).toBe(0)
  const { jobs } = await site.claim('w', { capacity: 1 })
  expect(jobs.map(job => job.data)).toEqual([data])
})
