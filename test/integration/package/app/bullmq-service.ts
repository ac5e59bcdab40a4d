// A BullMQ program on an embedded broker. The test compiles it as an ES module and as CommonJS.

import { resolve } from 'node:path'
import { FlowProducer, Queue, QueueEvents, setDefaultBackendFactory, Worker } from 'bullmq'
import { startBroker } from 'klamm'
import { klammBackend } from 'klamm/bullmq'

async function main(): Promise<void> {
  const broker = await startBroker({ dataDirectory: 'data', logLevel: 'silent' })
  setDefaultBackendFactory(klammBackend(broker.client()))
  const options = { connection: {} }
  const queue = new Queue<number[], number>('sums', options)
  const events = new QueueEvents('sums', options)
  const flows = new FlowProducer(options)
  const worker = new Worker('sums', resolve('bullmq-processor.cjs'), options)
  const job = await queue.add('sum', [1, 2, 3])
  const sum: number = await job.waitUntilFinished(events)
  const children = [{ name: 'sum', queueName: 'sums', data: [10, 20] }]
  const flow = await flows.add({ name: 'sum', queueName: 'sums', data: [5], children })
  const { logs } = await queue.getJobLogs(`${job.id}`)
  const isSandboxed = logs.length === 1 && logs[0] !== `${process.pid}`
  console.log(sum, await flow.job.waitUntilFinished(events), isSandboxed)
  for (const each of [worker, flows, events, queue, broker]) await each.close()
}

/** This would not compile if the declarations had lost the types. */
export const refusesText: string extends Parameters<typeof klammBackend>[0] ? never : true = true

void main()
