// Announces each new price, and then stores it.

import { type Consumer, type Kafka, string } from 'klamm'
import { isBuggy } from './variant.ts'

/** Stands for a database. */
export interface Product {
  price?: number
}

export function startCatalog(kafka: Kafka, product: Product): Consumer<Buffer, string> {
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
  void running.finally(() => producer.close())
  return consumer
}
