// A process of a service that subscribes to the topic `orders`. It uses the queue directly, so that
// its handler sees each job as the brokers have made it.

import type { Job, Kafka, QueueOptions } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { eventHeader, subscriptionQueueOf } from '@klamm/protocol/subscriptions'
import { z } from 'zod'
import {
  checkMaySubscribe,
  type SubscriptionStart,
  subscribe,
} from '../../../packages/client/src/queue/setup/subscriptions.ts'

export const topic = 'orders'

export type Seen = Pick<Job<number>, 'id' | 'name' | 'data' | 'key' | 'headers'>

export interface Subscriber {
  readonly topic?: string
  readonly name?: string
  readonly from?: SubscriptionStart
  readonly events?: readonly string[]
  readonly unnamed?: string
  readonly settings?: Pick<QueueOptions, 'attempts' | 'backoff'>
  readonly handle?: (job: Seen) => unknown
}

export function event(value: number, key: string | Buffer | null = 'k', name = 'placed') {
  return { key, value: `${value}`, headers: { [eventHeader]: name } }
}

export async function startSubscriber(kafka: Kafka, options: Subscriber = {}) {
  const { name = 'billing', from = 'start', events = ['placed'], unnamed, handle } = options
  const source = options.topic ?? topic
  await using core = kafka.core()
  await checkMaySubscribe(core, source)
  const each = <T>(value: T) => Object.fromEntries(events.map(event => [event, value]))
  const settings = { client: kafka, ordered: true, jobs: each({ data: z.number() }) }
  const defined = defineQueue(subscriptionQueueOf(source, name), {
    ...settings,
    ...options.settings,
  })
  const queue = await defined.open()
  await subscribe(core, { topic: source, name, from, events, unnamed })
  const jobs: Seen[] = []
  const run = async (job: Seen): Promise<void> => {
    await handle?.(job)
    jobs.push(job)
  }
  const worker = await defined.worker(each(run), { concurrency: 8 })
  worker.on('error', () => {})
  return { queue, worker, jobs, seen: () => jobs.map(({ data }) => data) }
}
