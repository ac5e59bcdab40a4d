// A worker of the scenario `flows`. It appends what it does to a file, one JSON value to a line.

import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '@klamm/client'

const [, , brokers = '', history = ''] = process.argv
const note = (...event: unknown[]): void => appendFileSync(history, `${JSON.stringify(event)}\n`)
const kafka = new Kafka({ brokers, logger: 'error' })
const parts = await kafka.queue<number, number>('parts', { create: false })
const orders = await kafka.queue<number, number>('orders', { create: false })
process.on('disconnect', () => process.exit())

const partWorker = parts.worker(
  async ({ data }) => {
    await sleep(20)
    return 2 * data
  },
  { concurrency: 10 },
)
const orderWorker = orders.worker(
  async (job, { step }) => {
    const { left, right } = await job.dependencies()
    const token = await step.run('draw', () => {
      note('drawn', job.data)
      return Math.random()
    })
    note('stored', job.data, token)
    await step.sleep('rest', 200)
    const signalled = await step.waitForEvent<number>('go')
    const invoked = await step.invoke<number>('child', parts, job.data)
    return Number(left?.result) + Number(right?.result) + Number(signalled) + invoked
  },
  { concurrency: 10 },
)
for (const worker of [partWorker, orderWorker]) worker.on('error', () => {})
