// The background jobs of a shop, which queues.test.ts tests.

import { addFlow, defineQueue, typed } from 'klamm/queue'

// Definitions without a client use the open test cluster.
const payments = defineQueue('payments', {
  attempts: 3,
  backoff: { type: 'fixed', delay: '10m' },
  jobs: { charge: { data: typed<string>() } },
})
const mails = defineQueue('mails', { jobs: { send: { data: typed<string>() } } })

export interface Services {
  charge(order: string): Promise<void>
  sendMail(text: string): Promise<void>
}

export async function openShop(services: Services) {
  await payments.worker({ charge: job => services.charge(job.data) })
  await mails.worker({ send: job => services.sendMail(job.data) })
  return {
    /** Charges the customer, and then sends a receipt. */
    order: (order: string) =>
      addFlow([
        { ref: 'payment', queue: payments.jobs.charge, data: order },
        {
          ref: 'receipt',
          queue: mails.jobs.send,
          data: `receipt for ${order}`,
          dependsOn: ['payment'],
        },
      ]),
    askForReview: (order: string) => mails.add('send', `review ${order}`, { delay: '1d' }),
    startReports: () =>
      mails.upsertJobScheduler(
        'report',
        { pattern: '0 8 * * *' },
        { name: 'send', data: 'daily report' },
      ),
    async [Symbol.asyncDispose]() {
      await mails.removeJobScheduler('report')
      await Promise.all([payments.close(), mails.close()])
    },
  }
}
