// The work of a calm service: plain jobs, jobs with steps, and events for two subscriptions.

import type { Kafka } from '@klamm/client'
import { defineQueue, defineTopic, typed } from '@klamm/client/queue'

export interface CalmWork {
  /** Adds a plain job, adds a job with steps, or publishes an event, in turn. */
  call(n: number): Promise<unknown>
  /** The handler runs that this instance has caused, and those that it has completed. */
  readonly counts: { expected: number; completed: number }
}

const text = 'x'.repeat(300)

export async function calmWork(client: Kafka, keepMs: number): Promise<CalmWork> {
  const common = { client } as const
  const kept = { history: { age: keepMs }, deadLetterRetention: keepMs }
  const data = typed<string>()
  const mail = defineQueue('mail', { ...common, ...kept, jobs: { send: { data } } })
  const orders = defineQueue('orders', { ...common, ...kept, jobs: { fulfil: { data } } })
  const signups = defineTopic('signups', {
    ...common,
    retention: keepMs,
    events: { created: data },
  })

  const counts = { expected: 0, completed: 0 }
  const count = (): void => {
    counts.completed += 1
  }
  const options = { concurrency: 10 }
  const sender = await mail.worker({ send: () => {} }, options)
  sender.on('completed', count)
  const fulfiller = await orders.worker(
    {
      async fulfil(_job, { step }) {
        await step.run('charge', async () => 17)
        await step.sleep('cooling-off', 1_000)
        await step.run('ship', async () => text)
      },
    },
    options,
  )
  fulfiller.on('completed', count)
  const subscriptions = ['search', 'billing']
  for (const name of subscriptions) {
    const subscriber = await signups.subscribe(name, { created: () => {} }, { ...options, ...kept })
    subscriber.on('completed', count)
  }
  const call = (n: number): Promise<unknown> => {
    counts.expected += n % 3 === 2 ? subscriptions.length : 1
    if (n % 3 === 0) return mail.add('send', text)
    if (n % 3 === 1) return orders.add('fulfil', text)
    // Keys never repeat, so that anything kept for each key shows as growth.
    return signups.publish('created', text, { key: `user-${process.pid}-${n}` })
  }
  return { call, counts }
}
