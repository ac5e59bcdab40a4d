// A job that charges a card and sends a receipt.

import type { Kafka, Queue } from 'klamm'
import { isBuggy } from './variant.ts'

export async function startRenewals(kafka: Kafka, charge: () => void): Promise<Queue<string>> {
  const producer = kafka.producer()
  const renewals = await kafka.queue<string>('renewals', { backoff: false })
  const exact = { replay: 'exact' } as const
  renewals.worker(async ({ data: customer }, { step }) => {
    if (isBuggy)
      charge() // the bug: each attempt repeats this
    else await step.run('charge', charge)
    await step.run('receipt', async () => {
      await producer.send({ topic: 'receipts', messages: [{ value: customer }] })
    })
  }, exact)
  return renewals
}
