import { seeds } from '@klamm/base/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { Replays, replayAll } from './replays.ts'

test.each(seeds(1))('replays get their records, and never stall a broker (seed %d)', async seed => {
  await expect(replayAll(seed)).resolves.toBeUndefined()
})

test('small batches are regrouped once, if they will last and the disk has room', async () => {
  const site = new Replays(1)
  const { cluster, world } = site
  const moves = vi.spyOn(StoredLog.prototype, 'move')
  onTestFinished(() => moves.mockRestore())
  const moved = () => moves.mock.calls.flat(2).length
  await site.fill({
    kept: {},
    byTime: { 'retention.ms': '500000' },
    bySize: { 'retention.bytes': '100000' },
  })
  cluster.node(3).disk.fillUpTo(100_000_000)
  await world.scheduler.runFor(20_000)
  const perReplica = moved() / 2
  expect(perReplica).toBeGreaterThan(240 - 64)
  expect(perReplica).toBeLessThanOrEqual(240)

  cluster.node(3).disk.fillUpTo(Number.POSITIVE_INFINITY)
  cluster.crash(1, 'process')
  cluster.start(1)
  await world.scheduler.runFor(20_000)
  expect(moved()).toBe(3 * perReplica)
  const logs = new Set(moves.mock.contexts.map(log => (log as StoredLog).id))
  expect([...logs]).toEqual([site.replicas('kept')[0]?.key])
  await site.consume('kept', 'reader')
})
