// With Node's own test runner: `node --test node.test.ts`.

import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { useTestCluster } from 'klamm/testing'
import { countOrders, placeOrder } from './orders.ts'

const cluster = useTestCluster({ before, after, afterEach }, { topics: { orders: {} } })

test('an order is stored once although the first response is lost', async () => {
  await cluster.faults.answer({ api: 'Produce', loses: 'answer', times: 1 })
  await placeOrder(cluster.client(), { item: 'a lamp' })
  assert.equal(await countOrders(cluster.client()), 1)
})

test('an order is stored although a broker crashes', async () => {
  await cluster.kill(1) // the fixture restarts it after the test
  await placeOrder(cluster.client(), { item: 'a chair' })
  assert.equal(await countOrders(cluster.client()), 2)
})
