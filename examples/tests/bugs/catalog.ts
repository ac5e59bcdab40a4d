// Announces each new price, and then stores it.

import { type Kafka, string } from 'klamm'
import { isBuggy } from './variant.ts'

/** Stands for a database. */
export interface Product {
  price?: number
}

/** Returns a function that stops the program, once its announcements are sent. */
export function startCatalog(kafka: Kafka, product: Product): () => Promise<void> {
  const producer = kafka.producer()
  const options = { groupId: 'catalog', topics: ['prices'], fromBeginning: true }
  const consumer = kafka.consumer({ ...options, value: string(), heartbeatIntervalMs: 100 })
  const running = consumer.run({
    async eachMessage({ value }, { signal }) {
      await producer.send({ topic: 'announcements', messages: [{ value }] })
      if (!isBuggy) signal.throwIfAborted() // the fix: another member may have the partition now
      product.price = Number(value)
    },
  })
  return async () => {
    await consumer.close()
    await running
    await producer.close()
  }
}
