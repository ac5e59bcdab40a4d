// Finding and aborting hanging transactions, against scripted brokers.

import {
  DescribeProducers,
  DescribeTopicPartitions,
  DescribeTransactions,
  ListTransactions,
  WriteTxnMarkers,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { responseWith } from '../testing/response-with.ts'

/**
 * Four producers have an open transaction in t-0, each starting at offset 10 × its producer id.
 * Producer 1's is in progress, 2 is unknown to all coordinators, 3 has moved on to another
 * partition, and 4's ends while it is being examined.
 */
function bench() {
  const fake = new FakeCluster({ topics: { t: 1 } })
  fake.versions(DescribeTopicPartitions, undefined)
  fake.on(DescribeProducers, () => {
    const ids = fake.requests(ListTransactions).length === 0 ? [1, 2, 3, 4] : [1, 2, 3]
    const activeProducers = ids.map(producerId => {
      return {
        producerId,
        producerEpoch: 5,
        coordinatorEpoch: 6,
        currentTxnStartOffset: producerId * 10,
      }
    })
    return responseWith(DescribeProducers, {
      topics: [{ name: 't', partitions: [{ activeProducers }] }],
    })
  })
  const transactionStates = [
    { transactionalId: 'a', producerId: 1, topics: [{ topic: 't', partitions: [0] }] },
    { transactionalId: 'b', producerId: 3, topics: [{ topic: 't', partitions: [1] }] },
  ]
  fake.on(ListTransactions, () => responseWith(ListTransactions, { transactionStates }))
  fake.on(DescribeTransactions, () => responseWith(DescribeTransactions, { transactionStates }))
  fake.on(WriteTxnMarkers, () =>
    responseWith(WriteTxnMarkers, { markers: [{ topics: [{ partitions: [{}] }] }] }),
  )
  return { fake, admin: new Kafka(fake.options()).admin() }
}

test('only open transactions that no coordinator will end are hanging', async () => {
  const { fake, admin } = bench()
  const hanging = await fake.settle(admin.findHangingTransactions())
  expect(hanging.map(({ startOffset }) => startOffset)).toEqual([20, 30])
})

test("a hanging transaction gets an abort marker with its producer's epochs", async () => {
  const { fake, admin } = bench()
  await fake.settle(admin.abortTransaction({ topic: 't', partition: 0, startOffset: 20 }))
  expect(fake.requests(WriteTxnMarkers).map(({ request }) => request.markers)).toMatchObject([
    [{ producerId: 2, producerEpoch: 5, coordinatorEpoch: 6, transactionResult: false }],
  ])
})

test.for([
  [10, 'not hanging'],
  [40, 'not hanging'],
  [11, 'no open transaction'],
] as const)('no marker is written for start offset %i: %s', async ([startOffset, why]) => {
  const { fake, admin } = bench()
  const refused = admin.abortTransaction({ topic: 't', partition: 0, startOffset })
  expect((await fake.rejection(refused)).message).toContain(why)
  expect(fake.requests(WriteTxnMarkers)).toEqual([])
})
