// With vitest: `vitest run vitest.test.ts`.

import { json } from 'klamm'
import { useTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { countOrders, type Order, placeOrder } from './orders.ts'

const cluster = useTestCluster({ beforeAll, afterAll, afterEach }, { topics: { orders: {} } })

test('an order is stored once although the first response is lost', async () => {
  await cluster.faults.answer({ api: 'Produce', loses: 'answer', times: 1 })
  await placeOrder(cluster.client(), { item: 'a lamp' })
  expect(await countOrders(cluster.client())).toBe(1)
})

test('an order waits until the disks have free space', async () => {
  const full = await cluster.faults.fillDisk()
  const placed = placeOrder(cluster.client(), { item: 'a chair' })
  await full.heal()
  await placed
  const [order] = await cluster.waitForRecords('orders', {
    value: json<Order>(),
    where: ({ value }) => value?.item === 'a chair',
  })
  expect(order?.offset).toBe(1)
})
