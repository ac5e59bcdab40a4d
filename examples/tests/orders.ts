// The code under test, which knows nothing of the test cluster.

import { json, type Kafka } from 'klamm'

export interface Order {
  readonly item: string
}

/** Resolves when the order is acknowledged. */
export async function placeOrder(kafka: Kafka, order: Order): Promise<void> {
  await using producer = kafka.producer({ value: json<Order>() })
  await producer.send({ topic: 'orders', messages: [{ value: order }] })
}

/** The number of stored orders. */
export async function countOrders(kafka: Kafka): Promise<number> {
  await using admin = kafka.admin()
  const partitions = await admin.fetchTopicOffsets('orders')
  return partitions.reduce((sum, { high }) => sum + high, 0)
}
