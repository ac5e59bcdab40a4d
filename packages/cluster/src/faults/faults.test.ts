// Which injected faults each broker receives, and how often they trigger.

import { LocalNetwork } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { MemoryEngine } from '@klamm/broker'
import { apiKeys } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Faults } from './faults.ts'
import { NodeFaults } from './node-faults.ts'

function twoNodes() {
  const clock = new TestClock()
  const nodes = [1, 2].map(() => new NodeFaults(new LocalNetwork(clock), clock))
  const faults = new Faults({
    admin: () => {
      throw new Error('the admin client must not be used')
    },
    brokerIds: () => [1, 2],
    nextBrokerId: () => 3,
    isRunning: () => true,
    apply: async (brokerId, list) => nodes[brokerId - 1]?.set(list),
  })
  const asked = (brokerId: number, api: 'Produce' | 'Fetch') => {
    return nodes[brokerId - 1]?.intercept(apiKeys[api].key)
  }
  return { faults, asked, nodes }
}

test('a fault affects only the given broker and API, the given number of times', async () => {
  const { faults, asked } = twoNodes()
  await faults.answer({ api: 'Produce', brokerId: 1, error: 'NOT_ENOUGH_REPLICAS', times: 2 })
  await faults.answer({ api: 'Produce', delayMs: 5 })
  expect(asked(1, 'Fetch')).toBeUndefined()
  const outcomes = [1, 2, 3].map(() => asked(1, 'Produce')?.error ?? asked(1, 'Produce')?.delayMs)
  expect(outcomes).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', 5])
  expect(asked(2, 'Produce')).toMatchObject({ delayMs: 5 })
})

test('a fault with a share hits evenly spaced requests, the given number of times', async () => {
  const { faults, asked } = twoNodes()
  await faults.answer({ api: 'Fetch', brokerId: 1, loses: 'answer', share: 0.25, times: 2 })
  const hits = Array.from({ length: 12 }, () => asked(1, 'Fetch') !== undefined)
  expect(hits.flatMap((isHit, i) => (isHit ? [i + 1] : []))).toEqual([4, 8])
})

test('a disk is full until its faults are healed', async () => {
  const { faults, nodes } = twoNodes()
  const disks = nodes.map(node => node.disk(new MemoryEngine()))
  const free = () => disks.map(disk => disk.freeBytes() > 0 && disk.usage().freeBytes > 0)
  const fault = await faults.fillDisk({ brokerId: 2 })
  expect(free()).toEqual([true, false])
  await faults.fillDisk()
  await fault.heal()
  expect(free()).toEqual([false, false])
  await faults.heal()
  expect(free()).toEqual([true, true])
})

test('healing one fault leaves the other faults and their counters unchanged', async () => {
  const { faults, asked } = twoNodes()
  const fault = await faults.answer({ api: 'Produce', loses: 'answer' })
  await faults.answer({ api: 'Fetch', loses: 'request', times: 1 })
  expect(asked(1, 'Fetch')).toMatchObject({ loses: 'request' })
  await fault.heal()
  await fault.heal()
  expect([asked(1, 'Produce'), asked(1, 'Fetch')]).toEqual([undefined, undefined])
  expect(asked(2, 'Fetch')).toMatchObject({ loses: 'request' })
  await faults.isolate(2)
  await faults.slow({ delayMs: 10 })
  await faults.slow({ delayMs: 5, brokerId: 2 })
  await faults.drop({ share: 0.1 })
  expect(faults.of(1).link).toEqual({ isCut: false, delayMs: 10, lostShare: 0.1 })
  expect(faults.of(2).link).toEqual({ isCut: true, delayMs: 15, lostShare: 0.1 })
  await faults.heal()
  expect(faults.areAny).toBe(false)
})

test('rejects invalid fault options', async () => {
  const { faults } = twoNodes()
  const refused = expect.objectContaining({ name: 'ConfigError' })
  await expect(faults.answer({ api: 'Produce' })).rejects.toEqual(refused)
  await expect(faults.answer({ api: 'Prodcue' as never, delayMs: 1 })).rejects.toEqual(refused)
  await expect(faults.answer({ api: 'Fetch', delayMs: 1, times: 0 })).rejects.toEqual(refused)
  await expect(faults.answer({ api: 'Fetch', delayMs: 1, share: 2 })).rejects.toEqual(refused)
  await expect(faults.slow({ delayMs: 0 })).rejects.toEqual(refused)
  await expect(faults.drop({ share: 0 })).rejects.toEqual(refused)
  expect(faults.areAny).toBe(false)
})

test('rejects a fault that cannot take effect, and shows the invalid value', async () => {
  const { faults } = twoNodes()
  const unknown = 'must be the id of a broker (1, 2), got 9'
  await expect(faults.isolate(9)).rejects.toThrow(`brokerId ${unknown}`)
  await expect(faults.fillDisk({ brokerId: 9 })).rejects.toThrow(unknown)
  await expect(faults.slow({ brokerId: 9, delayMs: 1 })).rejects.toThrow(unknown)
  await expect(faults.moveLeader({ topic: 't', to: 9 })).rejects.toThrow(`to ${unknown}`)
  await expect(faults.moveCoordinator({ to: 1 } as never)).rejects.toThrow('groupId must be')
  await expect(faults.answer({ api: 'Fetch', error: 'NO' as never })).rejects.toThrow("got 'NO'")
  await expect(faults.answer({ api: 'Fetch', loses: 'x' as never })).rejects.toThrow("got 'x'")
  expect(faults.areAny).toBe(false)
  await faults.isolate(2)
  await expect(faults.moveLeader({ topic: 't', to: 2 })).rejects.toThrow('it is isolated')
})

test('a fault can be set for the broker that is added next', async () => {
  const { faults } = twoNodes()
  await faults.fillDisk({ brokerId: 3 })
  expect([1, 2, 3].map(brokerId => faults.of(brokerId).isDiskFull)).toEqual([false, false, true])
})
