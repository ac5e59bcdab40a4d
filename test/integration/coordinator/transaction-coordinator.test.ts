// The transaction APIs in every version, with raw requests to one broker.

import type { Cluster } from '@klamm/cluster'
import {
  AddOffsetsToTxn,
  AddPartitionsToTxn,
  DescribeTransactions,
  EndTxn,
  errorCodes,
  errorNameOf,
  FindCoordinator,
  InitProducerId,
  ListTransactions,
  type ListTransactionsRequest,
} from '@klamm/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let client: RawClient

beforeAll(async () => {
  cluster = await testCluster({
    mode: 'inline',
    zones: 1,
    config: { 'transaction.state.log.num.partitions': 1, 'transaction.max.producer.epoch': 4 },
  })
  await cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic: 't', numPartitions: 2 }] })
  client = connect()
  await eventually(async () => {
    await client.ask(FindCoordinator, 4, { keyType: 1, coordinatorKeys: ['first'] })
    const { transactionalId, producerId, producerEpoch } = await init('first')
    const request = { transactionalId, producerId, producerEpoch, groupId: 'g' }
    return (
      (await client.ask(AddOffsetsToTxn, 3, request)).errorCode === errorCodes.NONE || undefined
    )
  }, 'both internal topics')
})

afterAll(async () => {
  client?.[Symbol.dispose]()
  await cluster?.close()
})

function connect(): RawClient {
  return new RawClient(`${cluster.brokers[0]?.host}:${cluster.brokers[0]?.port}`)
}

async function init(transactionalId: string) {
  const request = { transactionalId, transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await client.ask(InitProducerId, 4, request)
  return { transactionalId, producerId, producerEpoch }
}

type Producer = Awaited<ReturnType<typeof init>>

/** Sends AddPartitionsToTxn, and returns the error name for each partition. */
async function add(
  producer: Producer,
  version = 3,
  topics = [{ name: 't', partitions: [0] }],
  { verifyOnly = false, via = client } = {},
) {
  const response = await via.ask(
    AddPartitionsToTxn,
    version,
    version >= 4
      ? { transactions: [{ ...producer, verifyOnly, topics }] }
      : {
          v3AndBelowTransactionalId: producer.transactionalId,
          v3AndBelowProducerId: producer.producerId,
          v3AndBelowProducerEpoch: producer.producerEpoch,
          v3AndBelowTopics: topics,
        },
  )
  const results =
    response.resultsByTransaction[0]?.topicResults ?? response.resultsByTopicV3AndBelow
  return results.flatMap(({ resultsByPartition }) =>
    resultsByPartition.map(each => errorNameOf(each.partitionErrorCode)),
  )
}

async function described(transactionalId: string) {
  const request = { transactionalIds: [transactionalId] }
  return (await client.ask(DescribeTransactions, 0, request)).transactionStates[0]
}

test.each([0, 1, 2, 3, 4])(
  'a fenced producer gets the error code that v%i supports',
  async version => {
    const old = await init(`fenced ${version}`)
    await add(old)
    await init(old.transactionalId)
    const fenced = version >= 2 ? 'PRODUCER_FENCED' : 'INVALID_PRODUCER_EPOCH'
    expect(await add(old, version)).toEqual([fenced])
    const offsets = await client.ask(AddOffsetsToTxn, version, { ...old, groupId: 'g' })
    const end = await client.ask(EndTxn, version, { ...old, committed: true })
    expect([offsets, end].map(({ errorCode }) => errorNameOf(errorCode))).toEqual([fenced, fenced])
  },
)

test.each([
  [3, 'INVALID_PRODUCER_EPOCH'],
  [4, 'PRODUCER_FENCED'],
])('InitProducerId v%i with an old epoch fails with %s', async (version, error) => {
  const old = await init(`bump ${version}`)
  await init(old.transactionalId)
  const response = await client.ask(InitProducerId, version, {
    ...old,
    transactionTimeoutMs: 1_000,
  })
  expect(errorNameOf(response.errorCode)).toBe(error)
})

test('no partition is added if one of them is unknown or internal', async () => {
  const producer = await init('all or none')
  const topics = [
    { name: 't', partitions: [0, 2, -1] },
    { name: '__transaction_state', partitions: [0] },
  ]
  expect(await add(producer, 3, topics)).toEqual([
    'OPERATION_NOT_ATTEMPTED',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'INVALID_TOPIC_EXCEPTION',
  ])
  expect(await described('all or none')).toMatchObject({ transactionState: 'Empty', topics: [] })
})

test('verifyOnly succeeds only for partitions that were added to the transaction', async () => {
  const producer = await init('verified')
  await add(producer, 5)
  expect(await add(producer, 5, [{ name: 't', partitions: [0, 1] }], { verifyOnly: true })).toEqual(
    ['NONE', 'TRANSACTION_ABORTABLE'],
  )
  expect(await described('verified')).toMatchObject({
    transactionState: 'Ongoing',
    transactionTimeoutMs: 60_000,
    topics: [{ topic: 't', partitions: [0] }],
  })
})

test('back-to-back v2 transactions get a new producer id when the epoch is exhausted', async () => {
  let producer = await init('rotating')
  const firstId = producer.producerId
  const seen: string[] = []
  for (let i = 0; i < 5; i++) {
    expect(await add(producer, 5)).toEqual(['NONE'])
    const { producerId, producerEpoch } = await client.ask(EndTxn, 5, {
      ...producer,
      committed: true,
    })
    producer = { ...producer, producerId, producerEpoch }
    seen.push(`${producerId === firstId ? 'first' : 'second'} ${producerEpoch}`)
  }
  expect(seen).toEqual(['first 1', 'first 2', 'first 3', 'second 0', 'second 1'])
})

test('a transaction survives a disconnect, and a replaced connection cannot end it', async () => {
  const producer = await init('reconnecting')
  {
    using lost = connect()
    await add(producer, 3, undefined, { via: lost })
  }
  using older = connect()
  await older.ask(DescribeTransactions, 0, {})
  using newer = connect()
  const commit = { ...producer, committed: true }
  expect((await newer.ask(EndTxn, 3, commit)).errorCode).toBe(errorCodes.NONE)
  await add(producer, 3, undefined, { via: newer })
  await expect(older.ask(EndTxn, 3, commit)).rejects.toThrow('closed')
  expect((await described('reconnecting'))?.transactionState).toBe('Ongoing')
})

test('ListTransactions applies every filter', async () => {
  const open = await init('listed-open')
  await add(open)
  await init('listed-idle')
  const list = async (filters: Partial<ListTransactionsRequest>) => {
    const request = { transactionalIdPattern: 'listed-.*', ...filters }
    const response = await client.ask(ListTransactions, 2, request)
    if (response.errorCode !== errorCodes.NONE) return errorNameOf(response.errorCode)
    return [
      ...response.transactionStates.map(each => each.transactionalId),
      ...response.unknownStateFilters,
    ]
  }
  expect(await list({})).toEqual(['listed-open', 'listed-idle'])
  expect(await list({ stateFilters: ['Empty', 'Bogus'] })).toEqual(['listed-idle', 'Bogus'])
  expect(await list({ producerIdFilters: [open.producerId] })).toEqual(['listed-open'])
  expect(await list({ stateFilters: ['Ongoing'], durationFilter: 3_600_000 })).toEqual([])
  expect(await list({ transactionalIdPattern: 'listed' })).toEqual([])
  for (const transactionalIdPattern of ['(', 'a{1000}'.repeat(100)]) {
    expect(await list({ transactionalIdPattern })).toBe('INVALID_REGULAR_EXPRESSION')
  }
  expect((await described('never used'))?.errorCode).toBe(errorCodes.TRANSACTIONAL_ID_NOT_FOUND)
})
