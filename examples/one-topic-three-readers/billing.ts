// Billing writes one invoice per order. After a crash an order may be redelivered; the invoice has
// the order's id, so it is overwritten and not duplicated.

import { json, type Kafka } from 'klamm'
import { Order, topic } from './orders.ts'

/** A real shop would use a database. */
export const invoices = new Map<string, number>()

export async function writeInvoices(kafka: Kafka): Promise<void> {
  await using consumer = kafka.consumer({
    groupId: 'billing',
    topics: [topic],
    fromBeginning: true,
    value: json(Order),
  })
  await Promise.all([
    consumer.run({
      eachMessage: ({ value: order }) => {
        if (order !== null) invoices.set(order.id, order.cents - order.discountCents)
      },
    }),
    // Stop when all orders are billed. A service would omit this and keep consuming.
    consumer.caughtUp().then(() => consumer.stop()),
  ])
}
