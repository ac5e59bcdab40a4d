// The handlers of all jobs, and a subscription. They log each mail in place of sending it.

import { mail, orders, reviews } from '@shop/jobs'
import type { EventHandlerOf, HandlerOf } from 'klamm/queue'
import { type Logging, withLogger } from './logging.ts'

const welcome: HandlerOf<typeof mail.jobs.welcome, Logging> = ({ data }, { log }) => {
  const text = `Welcome, ${data.to}! Customer since ${data.at.getUTCFullYear()}.`
  log.info({ to: data.to }, text)
  return text
}

const receipt: HandlerOf<typeof mail.jobs.receipt, Logging> = ({ data }, { log }) => {
  const text = `Received ${data.order.cents} cents with payment ${data.payment.reference}.`
  log.info({ to: data.order.email }, text)
  return text
}

const thanks: HandlerOf<typeof mail.jobs.thanks, Logging> = ({ data }, { log }) => {
  log.info({ to: data.email }, `Thank you for reviewing the ${data.product}.`)
}

const checkout: HandlerOf<typeof orders.jobs.checkout> = async (job, { step }) => {
  // The wait is stored, so it outlasts restarts and deploys.
  const payment = await step.waitForEvent('paid', { timeout: '3d' })
  if (payment === undefined) return 'Not paid in time.'
  return await step.invoke('receipt', mail.jobs.receipt, { order: job.data, payment })
}

const posted: EventHandlerOf<typeof reviews, 'posted'> = ({ data }, { enqueue }) =>
  enqueue(mail.jobs.thanks, data)

export const mailHandlers = { welcome, receipt, thanks }
export const orderHandlers = { checkout }
export const reviewHandlers = { posted }

export async function startWorkers(): Promise<void> {
  await mail.worker(mailHandlers, { concurrency: 20, timeout: '30s', use: [withLogger] })
  await orders.worker(orderHandlers, { concurrency: 20, use: [withLogger] })
  await reviews.subscribe('thanks', reviewHandlers)
}
