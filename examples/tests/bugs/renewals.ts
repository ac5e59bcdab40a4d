// A job that charges a card and sends a receipt.

import { defineQueue, type Kafka, typed } from 'klamm'
import { isBuggy } from './variant.ts'

/** The bank ignores a charge whose key it has seen. */
export async function startRenewals(kafka: Kafka, charge: (key?: string) => void) {
  const producer = kafka.producer()
  const renewals = defineQueue('renewals', {
    client: kafka,
    backoff: false,
    jobs: { renew: { data: typed<string>() } },
  })
  await renewals.worker(async ({ id, data: customer }, { step }) => {
    if (isBuggy)
      charge() // the bug: each attempt repeats this
    else await step.run('charge', () => charge(id)) // a crash can repeat a step, hence the key
    await step.run('receipt', async () => {
      await producer.send({ topic: 'receipts', messages: [{ value: customer }] })
    })
  })
  return renewals
}
