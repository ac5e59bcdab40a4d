// BullMQ on ioredis. Completed jobs are removed, as its production guide advises.

import {
  type BenchQueue,
  bulkJobs,
  Completions,
  type Contestant,
  loadPeer,
  type Payload,
} from './contestant.ts'

export interface BullMq {
  readonly setDefaultBackendFactory: (factory: unknown) => void
  readonly createPostgresBackend: unknown
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    waitUntilReady(): Promise<unknown>
    add(name: string, data: Payload): Promise<unknown>
    addBulk(jobs: readonly { name: string; data: Payload }[]): Promise<unknown>
    getJobCounts(): Promise<Record<string, number>>
  }
  readonly Worker: new (
    name: string,
    handler: (job: { data: Payload }) => Promise<unknown>,
    options: object,
  ) => {
    on(event: 'completed', listener: () => void): void
    close(): Promise<void>
  }
}

const { Queue, Worker } = loadPeer<BullMq>('bullmq')

export const contestant: Contestant = ([server = ''], name) => {
  const [host, port] = server.split(':')
  return bullMqQueue(name, { host, port: Number(port) })
}

export async function bullMqQueue(
  name: string,
  connection: object,
  forAdding: object = connection,
): Promise<BenchQueue> {
  const queue = new Queue(name, {
    connection: forAdding,
    defaultJobOptions: { removeOnComplete: true },
  })
  await queue.waitUntilReady()
  return {
    add: payload => queue.add('job', payload),
    addBulk: (...given) => queue.addBulk(bulkJobs(...given)),
    async work(concurrency, handle) {
      const worker = new Worker(name, async job => handle(job.data), { connection, concurrency })
      const completions = new Completions()
      worker.on('completed', completions.add)
      return { confirmed: completions.reached, close: () => worker.close() }
    },
    async unfinished() {
      const { completed: _, ...counts } = await queue.getJobCounts()
      return Object.values(counts).reduce((sum, count) => sum + count, 0)
    },
  }
}
