// The part of an instance that works on a job or an event which kills the process that runs it.

import type { Kafka } from '@klamm/client'
import type { defineTopic } from '@klamm/client/queue'
import { z } from 'zod'

export type Death = 'rejection' | 'memory'

type Kill = (death: Death) => Promise<unknown>

/** Resolves with the function that adds the job. Calls `onDead` when it is a dead letter. */
export async function workOnKillingJob(kafka: Kafka, onDead: () => void): Promise<Kill> {
  const queue = await kafka.queue<Death>('risky', { attempts: 3 })
  queue.worker(({ data }) => die(data))
  poll(async () => (await queue.getJobCounts()).dead > 0 && onDead())
  return death => queue.add('kill', death)
}

/** As for the job, but `onDead` also waits for the next event with the same key. */
export async function subscribeToKillingEvent(
  define: typeof defineTopic,
  client: Kafka,
  onDead: () => void,
): Promise<Kill> {
  const events = { kill: z.enum(['rejection', 'memory']), next: z.number() }
  const topic = define('risky', { client, events })
  await topic.subscribe(
    'service',
    { kill: ({ data }) => die(data), next: () => {} },
    { attempts: 3 },
  )
  poll(async () => {
    const { deadLetters, lag } = await topic.subscription('service').describe()
    if (deadLetters === 1 && lag === 0) onDead()
  })
  return death =>
    topic.publishBulk([
      { name: 'kill', data: death, key: 'k' },
      { name: 'next', data: 1, key: 'k' },
    ])
}

async function die(death: Death): Promise<void> {
  const kept: unknown[] = []
  while (death === 'memory') kept.push(new Array(1_000_000).fill(kept.length))
  void Promise.reject(new Error('nobody handles this'))
  await new Promise(() => {})
}

function poll(check: () => Promise<unknown>): void {
  setInterval(() => check().catch(() => {}), 1_000).unref()
}
