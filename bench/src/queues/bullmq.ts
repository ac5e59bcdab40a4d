// BullMQ on ioredis. Completed jobs are removed, as its production guide advises.

import {
  type BenchQueue,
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

export async function bullMqQueue(name: string, connection: object): Promise<BenchQueue> {
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } })
  await queue.waitUntilReady()
  return {
    add: payload => queue.add('job', payload),
    addBulk: (payloads, ids) =>
      queue.addBulk(
        payloads.map((data, i) => ({ name: 'job', data, opts: ids && { jobId: ids[i] } })),
      ),
    async work(concurrency, handle) {
      const worker = new Worker(name, async job => handle(job.data), { connection, concurrency })
      const completions = new Completions()
      worker.on('completed', completions.add)
      return { confirmed: completions.reached, close: () => worker.close() }
    },
    async unfinished() {
      return Object.values(await queue.getJobCounts()).reduce((sum, count) => sum + count, 0)
    },
  }
}
