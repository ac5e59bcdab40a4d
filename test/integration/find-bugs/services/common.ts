// What the Node services share. Each service has one bug, unless FIXED is set.

import { Kafka, logLevel } from 'kafkajs'
import pg from 'pg'

export const isFixed = Boolean(process.env.FIXED)

export const db = new pg.Pool({ connectionString: process.env.DATABASE_URL })

export const kafka = new Kafka({
  brokers: `${process.env.KAFKA_BROKERS}`.split(','),
  logLevel: logLevel.ERROR,
})

export async function consumeOrders(handle: (id: string) => Promise<unknown>): Promise<void> {
  const consumer = kafka.consumer({ groupId: 'billing' })
  consumer.on('consumer.crash', () => process.exit(1))
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => void (await handle(`${message.value}`)),
  })
}

/** Charges once, however often it is called. */
export const chargeOnce = 'INSERT INTO charges (id, key) VALUES ($1, $1) ON CONFLICT DO NOTHING'
export const charge = 'INSERT INTO charges (id) VALUES ($1)'
