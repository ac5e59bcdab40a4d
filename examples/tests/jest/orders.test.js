// A Jest test with a three-broker cluster. It needs no Jest configuration.

/* global afterAll, afterEach, beforeAll, expect, test */

const { useTestCluster } = require('klamm/testing')

const cluster = useTestCluster({ beforeAll, afterAll, afterEach }, { topics: { orders: {} } })

test('an order is stored once although the first response is lost', async () => {
  await cluster.faults.answer({ api: 'Produce', loses: 'answer', times: 1 })
  const producer = cluster.client().producer()
  await producer.send({ topic: 'orders', messages: [{ value: 'a lamp' }] })

  const partitions = await cluster.client().admin().fetchTopicOffsets('orders')
  expect(partitions.reduce((sum, { high }) => sum + high, 0)).toBe(1)
})
