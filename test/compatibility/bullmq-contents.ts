// The BullMQ queues of a recorded release (0.3.0 and later), written and read by BullMQ itself.

import type { Kafka } from '@klamm/client'
import { klammBackend } from '@klamm/client/bullmq'
import { FlowProducer, type Job, type Processor, Queue, Worker } from 'bullmq'

const hourMs = 3_600_000
const options = { connection: {} }

export function bullQueue(kafka: Kafka, name: string): Queue & AsyncDisposable {
  return closing(new Queue(name, options, klammBackend(kafka)) as unknown as Queue)
}

export function bullWorker(kafka: Kafka, name: string, run: Processor | null) {
  return closing(new Worker(name, run, options, klammBackend(kafka)))
}

function closing<T extends { close(): Promise<void> }>(object: T): T & AsyncDisposable {
  return Object.assign(object, { [Symbol.asyncDispose]: () => object.close() })
}

export async function fillBullMq(kafka: Kafka): Promise<void> {
  await using queue = bullQueue(kafka, 'bull')
  await using worker = bullWorker(kafka, 'bull', null)
  const take = async (name: string, opts = {}): Promise<Job> => {
    await queue.add(name, { name }, opts)
    return (await worker.getNextJob(name, { block: false })) as Job
  }
  const completed = await take('completed')
  await completed.log('a line')
  await completed.updateProgress({ step: 1 })
  await completed.moveToCompleted({ sent: true }, 'completed', false)
  await (await take('failed')).moveToFailed(new Error('no address'), 'failed', false)
  const retrying = await take('retrying', { attempts: 2, backoff: hourMs })
  await retrying.moveToFailed(new Error('busy'), 'retrying', false)
  await queue.add('waiting', {}, { deduplication: { id: 'once' } })
  await queue.add('prioritized', {}, { priority: 3, jobId: 'own-id' })
  await queue.add('delayed', {}, { delay: hourMs })
  const pattern = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`
  await queue.upsertJobScheduler('yearly', { pattern }, { name: 'yearly' })
  await queue.setGlobalConcurrency(5)
  await using flows = closing(new FlowProducer(options, klammBackend(kafka)))
  const children = [{ name: 'child', queueName: 'bull-children' }]
  await flows.add({ name: 'parent', queueName: 'bull', children })
}

/** Everything that BullMQ reads from the queues, as plain JSON. */
export async function bullMqContents(kafka: Kafka): Promise<unknown> {
  const contents: Record<string, unknown> = {}
  for (const name of ['bull', 'bull-children']) {
    await using queue = bullQueue(kafka, name)
    const jobs: Record<string, unknown> = {}
    for (const job of await queue.getJobs()) {
      const { logs } = await queue.getJobLogs(`${job.id}`)
      jobs[job.name] = { ...job.toJSON(), state: await job.getState(), logs }
    }
    contents[name] = {
      counts: await queue.getJobCounts(),
      concurrency: await queue.getGlobalConcurrency(),
      schedulers: await queue.getJobSchedulers(),
      jobs,
    }
  }
  return JSON.parse(JSON.stringify(contents))
}
