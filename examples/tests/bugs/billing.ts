// Writes an invoice for each order.

import { type Kafka, string } from 'klamm'
import { isBuggy } from './variant.ts'

export async function runBilling(kafka: Kafka): Promise<void> {
  await using producer = kafka.producer()
  const options = { groupId: 'billing', topics: ['orders'], fromBeginning: true }
  await using consumer = kafka.consumer({ ...options, value: string(), autoCommit: false })
  await consumer.run({
    async eachMessage(order) {
      if (isBuggy) await order.commit() // the bug: the work is not done yet
      await producer.send({ topic: 'invoices', messages: [{ value: order.value }] })
      await order.commit()
    },
  })
}
