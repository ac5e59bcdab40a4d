// Analytics sums the revenue per hour. When the formula changes, it replays the orders from the
// time of the change.

import { json, type Kafka } from 'klamm'
import { Order, topic } from './orders.ts'

/**
 * Cents per hour; the key is in ms since the epoch. After a crash an order may be redelivered, so a
 * database must store such sums together with their offsets, as in docs/streams/partitions.md.
 */
export const revenue = new Map<number, number>()

const hourMs = 3_600_000

export async function countRevenue(kafka: Kafka, worthOf: (order: Order) => number): Promise<void> {
  await using consumer = kafka.consumer({
    groupId: 'analytics',
    topics: [topic],
    fromBeginning: true,
    value: json(Order),
  })
  await Promise.all([
    consumer.run({
      eachMessage: ({ value: order, timestamp }) => {
        if (order === null) return
        const hour = timestamp - (timestamp % hourMs)
        revenue.set(hour, (revenue.get(hour) ?? 0) + worthOf(order))
      },
    }),
    consumer.caughtUp().then(() => consumer.stop()),
  ])
}

/**
 * The next `countRevenue` starts at the first order of that time. Other groups are not affected.
 */
export async function countAgainFrom(kafka: Kafka, time: number): Promise<void> {
  await using admin = kafka.admin()
  await admin.resetOffsets({ groupId: 'analytics', topic, to: time })
  for (const hour of revenue.keys()) if (hour >= time) revenue.delete(hour)
}
