// Submits a payment, and tells the customer whether to pay again.

import { type Kafka, KafkaError } from 'klamm'
import { isBuggy } from './variant.ts'

export async function pay(kafka: Kafka, amount: number): Promise<'paid' | 'pending' | 'failed'> {
  await using producer = kafka.producer()
  try {
    await producer.send({ topic: 'payments', messages: [{ value: `${amount}` }] })
    return 'paid'
  } catch (error) {
    if (!isBuggy && KafkaError.is(error) && error.mayBeStored) return 'pending' // the fix
    return 'failed'
  }
}
