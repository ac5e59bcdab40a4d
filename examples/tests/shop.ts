// The background jobs of a shop, which queues.test.ts tests.

import type { Kafka } from 'klamm'

const [minute, day] = [60_000, 86_400_000]

export interface Services {
  charge(order: string): Promise<void>
  sendMail(text: string): Promise<void>
}

export async function openShop(kafka: Kafka, services: Services) {
  const payments = await kafka.queue<string>('payments', {
    attempts: 3,
    backoff: { type: 'fixed', delay: 10 * minute },
  })
  const mails = await kafka.queue<string>('mails')
  payments.worker(job => services.charge(job.data))
  mails.worker(job => services.sendMail(job.data))
  return {
    /** Charges the customer, and then sends a receipt. */
    order: (order: string) =>
      kafka.addFlow([
        { ref: 'payment', queue: payments, data: order },
        { ref: 'receipt', queue: mails, data: `receipt for ${order}`, dependsOn: ['payment'] },
      ]),
    askForReview: (order: string) => mails.add('review', `review ${order}`, { delay: day }),
    startReports: () =>
      mails.upsertJobScheduler('report', { pattern: '0 8 * * *' }, { data: 'daily report' }),
    async [Symbol.asyncDispose]() {
      await mails.removeJobScheduler('report')
      await Promise.all([payments.close(), mails.close()])
    },
  }
}
