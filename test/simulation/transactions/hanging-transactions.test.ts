// A partition leader aborts a transaction that no coordinator knows, and no other (TXN-9).

import { Kafka, string } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { MarkerSender } from '../../../packages/broker/src/coordinator/transaction/marker-sender.ts'
import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const maxTimeoutMs = 6_000

async function startIdle() {
  const world = new SimWorld({ seed: 1 })
  const { scheduler } = world
  const config = new Map([
    ['transaction.max.timeout.ms', `${maxTimeoutMs}`],
    ['transaction.state.log.num.partitions', '3'],
    ['offsets.topic.num.partitions', '1'],
  ])
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
  for (const id of cluster.brokerIds) cluster.start(id)
  await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env: world.node('client').start() })
  const admin = kafka.admin()
  const topics = ['a', 'b'].map(topic => ({ topic, numPartitions: 1, replicationFactor: 3 }))
  await scheduler.settle(admin.createTopics({ topics }))
  return { scheduler, cluster, kafka, admin }
}

async function start() {
  const { scheduler, cluster, kafka, admin } = await startIdle()
  const producer = kafka.producer({ transactionalId: 'x', transactionTimeoutMs: maxTimeoutMs })
  const committed = async (topic: string): Promise<unknown[]> => {
    const values: unknown[] = []
    const options = { topics: [topic], fromBeginning: true, value: string() }
    const consumer = kafka.consumer({
      ...options,
      partitions: 'all',
      isolationLevel: 'read_committed',
    })
    void consumer.run({ eachMessage: ({ value }) => void values.push(value) })
    await scheduler.runFor(1_000)
    await scheduler.settle(consumer.close())
    return values
  }
  const send = (topic: string, value: string) => ({ topic, messages: [{ value }] })
  await scheduler.settle(producer.transaction(each => each.send(send('a', 'first'))))
  return { scheduler, cluster, kafka, admin, producer, committed, send }
}

test('no replica is checked until a transaction has been used', async () => {
  const { scheduler, kafka } = await startIdle()
  const records = { topic: 'a', messages: [{ value: 'x' }] }
  using checks = vi.spyOn(Partition.prototype, 'oldestTransactionMs', 'get')
  await scheduler.settle(kafka.producer().send(records))
  await scheduler.runFor(maxTimeoutMs)
  expect(checks).not.toHaveBeenCalled()
  const producer = kafka.producer({ transactionalId: 'x', transactionTimeoutMs: maxTimeoutMs })
  await scheduler.settle(producer.transaction(each => each.send(records)))
  await scheduler.runFor(maxTimeoutMs)
  expect(checks).toHaveBeenCalled()
})

/** The coordinator completes a transaction, but its partitions get no marker. */
const loseMarkers = () => vi.spyOn(MarkerSender.prototype, 'write').mockResolvedValue(true)

test('a transaction that its coordinator has forgotten is aborted, with its offsets', async () => {
  const { scheduler, kafka, admin, producer, committed, send } = await start()
  await scheduler.runFor(500)
  {
    using _ = loseMarkers()
    const transaction = await scheduler.settle(producer.beginTransaction())
    await scheduler.settle(transaction.send(send('a', 'hangs')))
    await scheduler.settle(transaction.sendOffsets('g', [{ topic: 'a', partition: 0, offset: 1 }]))
    await scheduler.settle(transaction.abort())
    await scheduler.runFor(500)
  }
  await scheduler.settle(kafka.producer().send(send('a', 'behind it')))
  expect(await committed('a')).toEqual(['first'])
  expect(await scheduler.settle(admin.findHangingTransactions())).toHaveLength(2)

  // The producer is in another transaction all the time, which does not contain the partition.
  for (let i = 0; i < 4; i++) {
    const transaction = await scheduler.settle(producer.beginTransaction())
    await scheduler.settle(transaction.send(send('b', `${i}`)))
    await scheduler.runFor(maxTimeoutMs / 3)
    await scheduler.settle(transaction.commit())
  }
  expect(await scheduler.settle(admin.findHangingTransactions())).toEqual([])
  expect(await committed('a')).toEqual(['first', 'behind it'])
  expect(await committed('b')).toEqual(['0', '1', '2', '3'])
  expect(await scheduler.settle(admin.fetchOffsets({ groupId: 'g' }))).toEqual([])
})

test('a committed transaction whose markers are late is not aborted, also across failovers', async () => {
  const { scheduler, cluster, producer, committed, send } = await start()
  await scheduler.runFor(500)
  const { write } = MarkerSender.prototype
  const released = Promise.withResolvers<void>()
  using _ = vi.spyOn(MarkerSender.prototype, 'write').mockImplementation(async function (
    this: MarkerSender,
    markers,
    signal,
  ) {
    await new Promise<void>(resolve => {
      signal.addEventListener('abort', () => resolve())
      void released.promise.then(resolve)
    })
    return !signal.aborted && (await write.call(this, markers, signal))
  })
  await scheduler.settle(producer.transaction(each => each.send(send('a', 'late'))))
  for (const id of cluster.brokerIds) {
    await scheduler.runFor(2 * maxTimeoutMs)
    cluster.crash(id, 'process')
    await scheduler.runFor(2 * maxTimeoutMs)
    cluster.start(id)
  }
  released.resolve()
  await scheduler.runFor(5_000)
  expect(await committed('a')).toEqual(['first', 'late'])
})
