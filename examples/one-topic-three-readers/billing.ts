// Billing writes one invoice per order. After a crash an order may be read a second time; the
// invoice has the order's id, so it is written a second time and not twice.

import { json, type Kafka } from 'klamm'
import { Order, topic } from './orders.ts'

/** In a database, in a real shop. */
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
    // Ends when everything is billed. A service would leave this out, and go on with what comes.
    consumer.caughtUp().then(() => consumer.stop()),
  ])
}
