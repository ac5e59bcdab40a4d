// The coordinator on a log in memory, with scripted partition leaders and a manual clock.

import { NetworkError } from '@klamm/base/env'
import {
  type ErrorName,
  errorCodes,
  type KafkaError,
  type WriteTxnMarkersRequest,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { metadataOf } from '../../apis/testing/metadata.ts'
import type { Producer } from '../runtime/core/outcome.ts'
import { writeBatch } from '../runtime/testing/batch-writer.ts'
import { ManualClock } from '../runtime/testing/manual-clock.ts'
import { MemoryShardLog } from '../runtime/testing/memory-shard-log.ts'
import { testContext } from '../runtime/testing/test-context.ts'
import { maxHeldTransactionRequests } from './core/limits.ts'
import { TransactionService } from './transaction-service.ts'

const never = new AbortController().signal
const config = {
  maxTimeoutMs: 900_000,
  idExpirationMs: 100_000,
  expirationCheckIntervalMs: 30_000,
  maxEpoch: 4,
}

async function settled(): Promise<void> {
  for (let i = 0; i < 100; i++) await Promise.resolve()
}

class World {
  readonly clock = new ManualClock()
  /** The leaders of each topic's partitions. */
  readonly leaders = new Map([
    ['__transaction_state', [1]],
    ['t', [1, 2, 2]],
  ])
  /** One line per WriteTxnMarkers request. */
  readonly sent: string[] = []
  readonly service: TransactionService
  log = new MemoryShardLog(writeBatch)
  markerResult: ErrorName | 'disconnect' = 'NONE'
  #nextProducerId = 7

  constructor() {
    const image = () => {
      const { image } = metadataOf(
        [...this.leaders].map(([name, leaders]) => ({ name, id: name, leaders })),
      )
      return image
    }
    this.service = new TransactionService({
      ...testContext(this.clock, new Map()),
      image,
      config,
      producerIds: { next: async () => this.#nextProducerId++ },
      writeMarkers: async (brokerId, request) => this.#writeMarkers(brokerId, request),
    })
  }

  static async start(): Promise<World> {
    const world = new World()
    await world.failOver()
    return world
  }

  /** A new shard loads the committed records. */
  async failOver(): Promise<void> {
    this.log = this.log.successor(this.log.highWatermark, this.log.highWatermark)
    this.log.commitsAtOnce = true
    this.service.runtime.elected(0, this.log)
    await settled()
  }

  async advance(ms: number): Promise<void> {
    await settled()
    this.clock.advance(ms)
    await settled()
  }

  init(transactionalId = 'id') {
    return this.service.initProducerId(
      { transactionalId, timeoutMs: 10_000, expected: undefined },
      never,
    )
  }

  add(producer: Producer, indexes = [0], more = {}) {
    const partitions = new Map([['t', new Set(indexes)]])
    return this.service.addPartitions(
      { transactionalId: 'id', ...producer, partitions, ...more },
      never,
    )
  }

  verify(producer: Producer, index = 0) {
    const partitions = new Map([['t', new Set([index])]])
    return this.service.verifyPartitions({ transactionalId: 'id', ...producer, partitions }, never)
  }

  commit(producer: Producer, version: 1 | 2, more = {}) {
    return this.service.endTransaction(
      { transactionalId: 'id', ...producer, isCommit: true, version, ...more },
      never,
    )
  }

  async begin(indexes = [0]): Promise<Producer> {
    const producer = await this.init()
    await this.add(producer, indexes)
    return producer
  }

  async state(): Promise<string | undefined> {
    await settled()
    return (await this.service.describe('id', never))?.state
  }

  #writeMarkers(brokerId: number, { markers }: WriteTxnMarkersRequest) {
    const texts = markers.map(marker => {
      const { producerId, producerEpoch, coordinatorEpoch, transactionVersion } = marker
      const outcome = marker.transactionResult ? 'commit' : 'abort'
      const where = marker.topics.map(({ name, partitionIndexes }) => `${name}-${partitionIndexes}`)
      return `${outcome} ${producerId}:${producerEpoch} v${transactionVersion} c${coordinatorEpoch} ${where}`
    })
    this.sent.push(`broker ${brokerId}: ${texts.join('; ')}`)
    if (this.markerResult === 'disconnect') throw new NetworkError('closed', 'lost')
    const errorCode = errorCodes[this.markerResult]
    return {
      markers: markers.map(({ producerId, topics }) => ({
        producerId,
        topics: topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map(partitionIndex => ({ partitionIndex, errorCode })),
        })),
      })),
    }
  }
}

function errorOf(response: Promise<{ readonly error: ErrorName }>): Promise<ErrorName> {
  return response.then(
    ({ error }) => error,
    (error: KafkaError) => error.errorName,
  )
}

test('markers are sent to each leader only after the decision is committed', async () => {
  const world = await World.start()
  const producer = await world.begin([0, 1, 2])
  world.log.commitsAtOnce = false
  const response = world.commit(producer, 2)
  await settled()
  expect(world.sent).toEqual([])
  world.log.commitsAtOnce = true
  world.log.commit()
  expect(await response).toEqual({ error: 'NONE', producerId: 7, producerEpoch: 1 })
  expect(await world.state()).toBe('CompleteCommit')
  expect(world.sent).toEqual(['broker 1: commit 7:1 v2 c1 t-0', 'broker 2: commit 7:1 v2 c1 t-1,2'])
})

test('transactions that commit together share one marker request per broker', async () => {
  const world = await World.start()
  const [first, second] = [await world.begin(), await world.init('other')]
  await world.add(second, [0], { transactionalId: 'other' })
  await Promise.all([world.commit(first, 1), world.commit(second, 1, { transactionalId: 'other' })])
  await settled()
  expect(world.sent).toEqual(['broker 1: commit 7:0 v1 c1 t-0; commit 8:0 v1 c1 t-0'])
})

test.each([
  'disconnect',
  'NOT_LEADER_OR_FOLLOWER',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'TRANSACTION_COORDINATOR_FENCED',
] as const)('after %s a marker is retried at the current leader', async result => {
  const world = await World.start()
  world.markerResult = result
  await world.commit(await world.begin(), 1)
  for (let i = 0; i < 30; i++) await world.advance(500)
  expect(await world.state()).toBe('PrepareCommit')
  world.markerResult = 'NONE'
  world.leaders.set('t', [3])
  await world.advance(500)
  expect(await world.state()).toBe('CompleteCommit')
  expect(world.sent.at(-1)).toBe('broker 3: commit 7:0 v1 c1 t-0')
})

test('markers wait for a partition without a leader, but skip a deleted one', async () => {
  const world = await World.start()
  const producer = await world.begin([0, 1])
  world.leaders.set('t', [1, -1])
  await world.commit(producer, 1)
  await world.advance(500)
  expect(await world.state()).toBe('PrepareCommit')
  world.leaders.delete('t')
  await world.advance(500)
  expect(await world.state()).toBe('CompleteCommit')
  expect(world.sent).toEqual(['broker 1: commit 7:0 v1 c1 t-0'])
})

test('the next transaction waits for the markers instead of failing', async () => {
  const world = await World.start()
  world.markerResult = 'REQUEST_TIMED_OUT'
  const next = await world.commit(await world.begin(), 2)
  const added = errorOf(world.add(next, [1]))
  expect(await world.state()).toBe('PrepareCommit')
  world.markerResult = 'NONE'
  await world.advance(5)
  expect(await added).toBe('NONE')
  expect((await world.verify(next, 1)).partitions).toEqual(new Map([['t', new Set([1])]]))
})

test('requests that wait for markers are limited in number and in waiting time', async () => {
  const world = await World.start()
  world.markerResult = 'REQUEST_TIMED_OUT'
  const next = await world.commit(await world.begin(), 2)
  const add = () => {
    const request = { transactionalId: 'id', ...next, partitions: new Map() }
    return errorOf(world.service.addPartitions(request, new AbortController().signal))
  }
  const held = Array.from({ length: maxHeldTransactionRequests }, add)
  expect(await add()).toBe('CONCURRENT_TRANSACTIONS')
  await world.advance(1_000)
  expect(new Set(await Promise.all(held))).toEqual(new Set(['CONCURRENT_TRANSACTIONS']))
  world.markerResult = 'NONE'
  await world.advance(500)
  expect(await world.state()).toBe('CompleteCommit')
})

test('a new producer aborts the open transaction and fences the old producer', async () => {
  const world = await World.start()
  const old = await world.begin()
  expect(await world.init()).toEqual({ error: 'NONE', producerId: 7, producerEpoch: 2 })
  expect(world.sent).toEqual(['broker 1: abort 7:1 v2 c1 t-0'])
  for (const response of [world.add(old), world.verify(old), world.commit(old, 1)]) {
    expect(await errorOf(response)).toBe('PRODUCER_FENCED')
  }
})

test('a transaction times out at its stored deadline, even after a failover', async () => {
  const world = await World.start()
  const producer = await world.begin()
  await world.advance(6_000)
  await world.add(producer, [1])
  await world.failOver()
  await world.advance(3_999)
  expect(await world.state()).toBe('Ongoing')
  await world.advance(1)
  expect(await world.state()).toBe('CompleteAbort')
  expect(world.sent[0]).toBe('broker 1: abort 7:1 v2 c2 t-0')
})

test('the timeout of one transaction does not abort the next', async () => {
  const world = await World.start()
  const producer = await world.begin()
  await world.advance(9_000)
  await world.commit(producer, 1)
  await world.add(producer)
  await world.advance(9_000)
  expect(await world.state()).toBe('Ongoing')
})

test('a new coordinator finishes a commit that exhausted the epochs, and answers its retry', async () => {
  const world = await World.start()
  for (let i = 0; i < 3; i++) await world.init()
  const producer = await world.begin()
  world.markerResult = 'disconnect'
  const next = { error: 'NONE', producerId: 8, producerEpoch: 0 }
  expect(await world.commit(producer, 2)).toEqual(next)
  await settled()
  world.markerResult = 'NONE'
  await world.failOver()
  expect(await world.state()).toBe('CompleteCommit')
  await world.advance(500)
  expect(world.sent).toEqual(['broker 1: commit 7:4 v2 c1 t-0', 'broker 1: commit 7:4 v2 c2 t-0'])
  await world.failOver()
  expect(await world.commit(producer, 2)).toEqual(next)
  expect(await errorOf(world.add(next))).toBe('NONE')
})

test('a coordinator that cannot replicate its log reports neither success nor fencing', async () => {
  const world = await World.start()
  const producer = await world.begin()
  await world.commit(producer, 1)
  await settled()
  world.log.commitsAtOnce = false
  const newer = { ...producer, producerEpoch: 1 }
  const errors = [
    world.commit(producer, 1),
    world.add(newer),
    world.verify(newer),
    world.add(producer, [0], { transactionalId: 'created elsewhere' }),
  ].map(errorOf)
  await world.advance(5_000)
  expect(new Set(await Promise.all(errors))).toEqual(new Set(['COORDINATOR_NOT_AVAILABLE']))
})

test('a partition is verified only once its addition is committed', async () => {
  const world = await World.start()
  const producer = await world.init()
  world.log.commitsAtOnce = false
  const errors = [world.add(producer), world.verify(producer)].map(errorOf)
  await world.failOver()
  expect(await Promise.all(errors)).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR'])
  await world.add(producer)
  const { logEndOffset } = world.log
  expect((await world.verify(producer)).partitions.size).toBe(1)
  expect(world.log.logEndOffset).toBe(logEndOffset)
})

test('a v1 EndTxn from a replaced connection does not end the next transaction', async () => {
  const world = await World.start()
  const producer = await world.begin()
  await world.commit(producer, 1, { connectionId: 6 })
  await world.add(producer, [0], { connectionId: 6 })
  expect(await errorOf(world.commit(producer, 1, { connectionId: 5 }))).toBe('NETWORK_EXCEPTION')
  expect(await world.state()).toBe('Ongoing')
  expect(await errorOf(world.commit(producer, 1, { connectionId: 7 }))).toBe('NONE')
})

test('idle ids expire and free their memory, but an id with pending markers stays', async () => {
  const world = await World.start()
  await world.init('idle')
  world.markerResult = 'disconnect'
  await world.commit(await world.begin(), 1)
  const all = { states: undefined, producerIds: undefined, minDurationMs: -1 }
  const ids = async () => (await world.service.list(all, never)).map(each => each.transactionalId)
  await world.advance(90_000)
  expect(await ids()).toEqual(['idle', 'id'])
  await world.advance(30_000)
  await world.failOver()
  expect(await ids()).toEqual(['id'])
  world.markerResult = 'NONE'
  await world.advance(500)
  await world.advance(120_000)
  expect([...world.service.runtime.machines()].map(({ usedBytes }) => usedBytes)).toEqual([0])
})

test('rejects the empty id without appending', async () => {
  const world = await World.start()
  expect(await errorOf(world.init(''))).toBe('INVALID_REQUEST')
  expect(world.log.logEndOffset).toBe(0)
})
