// Tests which batches of some kilobytes are regrouped, and how fast.

import { silentLogger } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import {
  type RegroupOptions,
  RegroupTask,
} from '../../../packages/broker/src/retention/regroup-task.ts'
import { openSegmentStore } from '../../../packages/broker/src/storage/segments/segment-store.ts'
import { makeBatch } from '../../../packages/broker/src/storage/testing/batches.ts'

/** A store whose logs have got `count` batches each in turns, with these sizes in a cycle. */
async function filled(ids: readonly string[], sizes: readonly number[], count = 200) {
  const world = new SimWorld({ seed: 1, disk: { capacityBytes: 2 ** 32 } })
  const { clock, storage } = world.node('broker').start()
  const settle = <T>(promise: Promise<T>): Promise<T> => world.scheduler.settle(promise, 60_000)
  const onFailure = (error: unknown) => expect.unreachable(`${error}`)
  const store = await settle(openSegmentStore(storage, { clock, log: silentLogger, onFailure }))
  const append = (id: string, sizeBytes: number): Promise<void> => {
    const log = store.log(id)
    const { bytes, header } = makeBatch({ baseOffset: log.logEndOffset, sizeBytes })
    log.append(bytes, header)
    return log.whenDurable(log.logEndOffset)
  }
  for (let i = 0; i < count; i++) {
    for (const id of ids) await settle(append(id, sizes[i % sizes.length] as number))
  }
  const log = store.log('a')
  /** Searches `a` from its start, as after a restart. Resolves to the share that it has copied. */
  const regroup = async (): Promise<number> => {
    const before = store.regroupedBytes
    for (let from = -1, next = 0; next > from; ) {
      from = next
      next = await settle(store.regroup('a', from, count, () => true))
    }
    return (store.regroupedBytes - before) / log.sizeBytes
  }
  const startTask = (): RegroupTask =>
    RegroupTask.start({
      ...{ clock, store, onFailure, isEnabled: () => true },
      pacer: { turn: async () => {} },
      partitions: [{ key: 'a', log, highWatermark: count, config: {} }],
      disk: { headroomBytes: Number.POSITIVE_INFINITY },
    } as unknown as RegroupOptions)
  return { world, store, settle, append, regroup, startTask }
}

test.each([[[10_000]], [[30_000]], [[60_000]], [[12_000, 20_000]], [[40_000, 300, 9_000]]])(
  'batches of %j bytes between those of another log are copied once',
  async sizes => {
    const { regroup } = await filled(['a', 'b'], sizes)
    expect(await regroup()).toBeGreaterThan(0.8)
    expect(await regroup()).toBe(0)
  },
)

test.each([
  ['are large', ['a', 'b'], 70_000],
  ['have no others between them', ['a'], 30_000],
])('batches that %s are not copied', async (_, ids, size) => {
  const { regroup } = await filled(ids, [size])
  expect(await regroup()).toBe(0)
})

test.each([
  [0, 16.4],
  [10, 6.4],
  [30, 1.64],
])('beside writes of %d MB a second, at most %d MB are copied', async (writtenMb, copiedMb) => {
  const { world, store, settle, append, startTask } = await filled(['a', 'b'], [30_000], 600)
  const task = startTask()
  await world.scheduler.runUntilTrue(() => store.regroupedBytes > 0, 20_000)
  const before = store.regroupedBytes
  for (let ms = 0; ms < 1_000; ms += 5) {
    if (writtenMb > 0) void append('c', writtenMb * 5_000)
    await world.scheduler.runFor(5)
  }
  const mb = (store.regroupedBytes - before) / 1e6
  await settle(task[Symbol.asyncDispose]())
  expect(mb).toBeLessThan(1.1 * copiedMb)
  expect(mb).toBeGreaterThan(0.5 * copiedMb)
})
