// The clean shutdown marker of a broker (KIP-966): when it is written, and when it is invalid.

import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { BrokerStores } from '../../../packages/broker/src/storage/broker-stores.ts'

const clusterId = 'c2ltLWNsdXN0ZXItMDAwMA'
const directoryId = 'c2ltLWRpcmVjdG9yeS0wMQ'

function machine() {
  const world = new SimWorld({ seed: 1 })
  const node = world.node('broker-1')
  const options = {
    brokerId: 1,
    clusterId,
    directoryId,
    voters: [{ nodeId: 1, directoryId }],
  } as const
  return {
    world,
    node,
    /** Starts a new process on the machine and opens the stores in it. */
    open: () => {
      node.stop()
      return world.scheduler.settle(BrokerStores.open(node.start(), options, () => undefined))
    },
    close: (stores: BrokerStores) => world.scheduler.settle(stores[Symbol.asyncDispose]()),
  }
}

test('a new data directory has no clean shutdown marker', async () => {
  const { open } = machine()
  expect((await open()).cleanBrokerEpoch).toBe(-1)
})

test('a clean shutdown records the broker epoch, and only the next process reads it', async () => {
  const { open, close } = machine()
  const first = await open()
  first.closeCleanly(7)
  await close(first)
  const second = await open()
  expect(second.cleanBrokerEpoch).toBe(7)
  await close(second)
  expect((await open()).cleanBrokerEpoch).toBe(-1)
})

test('a crash leaves no clean shutdown marker, even if the shutdown had started', async () => {
  const { open, node } = machine()
  const stores = await open()
  stores.closeCleanly(7)
  node.crash('power')
  expect((await open()).cleanBrokerEpoch).toBe(-1)
})

test('a failed or unregistered broker writes no clean shutdown marker', async () => {
  const { open, close } = machine()
  const failed = await open()
  failed.markUnclean()
  failed.closeCleanly(7)
  await close(failed)
  const unregistered = await open()
  expect(unregistered.cleanBrokerEpoch).toBe(-1)
  unregistered.closeCleanly(-1)
  await close(unregistered)
  expect((await open()).cleanBrokerEpoch).toBe(-1)
})
