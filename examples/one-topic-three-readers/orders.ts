// The topic that all three groups read: the orders of a shop.

import { json, type Kafka, string } from 'klamm'
import { z } from 'zod'

export const topic = 'orders'

export const Order = z.object({
  id: z.string(),
  customer: z.string(),
  item: z.string(),
  cents: z.int(),
  /** The discount, in cents. */
  discountCents: z.int().default(0),
})
export type Order = z.output<typeof Order>

const items = ['desk lamp', 'floor lamp', 'desk', 'chair']

/** One order every ten minutes; after noon everything is cheaper. */
export async function sell(kafka: Kafka, fromHour: number, toHour: number): Promise<void> {
  await using producer = kafka.producer({ key: string(), value: json(Order) })
  const messages = Array.from({ length: (toHour - fromHour) * 6 }, (_, i) => {
    const count = fromHour * 6 + i
    const cents = 1_000 * (1 + (count % 9))
    const order = {
      id: `order-${count}`,
      customer: `customer-${count % 7}`,
      item: items[count % items.length] ?? 'chair',
      cents,
      ...(fromHour >= 12 ? { discountCents: cents / 10 } : {}),
    }
    // Records with the same key keep their order, so each customer's orders are read in sequence.
    return { key: order.customer, value: order, timestamp: timeOf(fromHour) + i * 600_000 }
  })
  await producer.send({ topic, messages })
}

/** An hour of the example's day, in ms since the epoch. */
export function timeOf(hour: number): number {
  return Date.UTC(2026, 10, 2, hour)
}
