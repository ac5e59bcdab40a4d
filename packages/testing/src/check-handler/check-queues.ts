// The queues and workers of one call of `checkHandler`.

import { type JobHandler, json, type Queue, type ReplayOptions } from '@klamm/client'
import { PacedBroker } from './paced-broker.ts'

export interface CheckQueues {
  readonly broker: PacedBroker
  readonly jobs: Queue
  /** Stands for every queue that the handler invokes or enqueues to. */
  readonly others: Queue
  /** By the name of the job, in both queues. Any other job completes at once. */
  readonly handlers: Map<string, JobHandler>
}

const settings = { attempts: 1, backoff: false } as const
/** As many as a job can have children. */
const concurrency = 1_000

/** The application's queue may have a serializer for values that JSON rejects. */
const output = {
  deserialize: (): unknown => undefined,
  serialize(value: unknown): Uint8Array {
    try {
      return value instanceof Uint8Array ? value : Buffer.from(JSON.stringify(value))
    } catch {
      return new Uint8Array(1)
    }
  },
}

export async function openQueues(replay: ReplayOptions): Promise<CheckQueues> {
  const broker = new PacedBroker()
  const kafka = await broker.start()
  const jobs = await broker.settle(kafka.queue('checked', { ...settings, state: json(), output }))
  const others = await broker.settle(kafka.queue('others', settings))
  const handlers = new Map<string, JobHandler>()
  for (const queue of [jobs, others]) {
    queue
      .worker((job, context) => handlers.get(job.name)?.(job, context), { ...replay, concurrency })
      .on('error', () => {})
  }
  return { broker, jobs, others, handlers }
}
