// Analytics adds up what was sold in each hour. When the way to count changes, it reads again from
// the time on at which that matters.

import { json, type Kafka } from 'klamm'
import { Order, topic } from './orders.ts'

/** Cents by hour, in ms since 1970. */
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

/** The next `countRevenue` begins with the first order of that time; other groups do not notice. */
export async function countAgainFrom(kafka: Kafka, time: number): Promise<void> {
  await using admin = kafka.admin()
  await admin.resetOffsets({ groupId: 'analytics', topic, to: time })
  for (const hour of revenue.keys()) if (hour >= time) revenue.delete(hour)
}
