// Tests the allocation of producer ids from blocks that the controller assigns (IDEM-5).

import { seededRandom } from '@klamm/base'
import { LocalNetwork, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ControllerChannel } from '../network/controller-channel.ts'
import { PeerChannels } from '../network/peer-channels.ts'
import { ProducerIds } from './producer-ids.ts'

const blockSize = 3
const { signal } = new AbortController()

/** The controller returns consecutive blocks, or fails with `error` if one is given. */
function producerIds(error: number = errorCodes.NONE) {
  const clock = new TestClock()
  const network = new LocalNetwork(clock)
  const peers = new PeerChannels({ network, clock, log: silentLogger, clientId: 'test' })
  let blockCount = 0
  const controller = new ControllerChannel({
    brokerId: 1,
    clock,
    random: seededRandom(1),
    peers,
    controllerId: () => 1,
    local: async () => {
      const producerIdStart = 1_000 + blockSize * blockCount
      blockCount += 1
      return {
        throttleTimeMs: 0,
        errorCode: error,
        producerIdStart,
        producerIdLen: blockSize,
      } as never
    },
  })
  const ids = new ProducerIds({ brokerId: 1, brokerEpoch: () => 7, clock, controller })
  return { ids, blocks: () => blockCount }
}

test('allocates ids in order, and requests a new block when the current one is used up', async () => {
  const { ids, blocks } = producerIds()
  const given: number[] = []
  for (let i = 0; i < 7; i++) given.push(await ids.next(signal))
  expect(given).toEqual([1_000, 1_001, 1_002, 1_003, 1_004, 1_005, 1_006])
  expect(blocks()).toBe(3)
})

test('concurrent callers share a block request and get distinct ids', async () => {
  const { ids, blocks } = producerIds()
  const given = await Promise.all(Array.from({ length: 5 }, () => ids.next(signal)))
  expect(new Set(given).size).toBe(5)
  expect(blocks()).toBe(2)
})

test('a controller error is returned to clients as a retriable error', async () => {
  const { ids } = producerIds(errorCodes.STALE_BROKER_EPOCH)
  await expect(ids.next(signal)).rejects.toMatchObject({
    errorName: 'COORDINATOR_LOAD_IN_PROGRESS',
  })
})
