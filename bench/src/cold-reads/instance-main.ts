// One instance of a service that embeds a broker, and has stored jobs and events.

import { randomBytes } from 'node:crypto'
import type { Kafka, Queue } from '@klamm/client'
import { defineTopic, typed } from '@klamm/client/queue'
import { serve } from '../clients/peer.ts'
import type { Instance } from '../queues/contestant.ts'
import { embeddedBroker } from '../queues/klamm-embedded.ts'
import { Trickle } from '../queues/service/trickle.ts'

const perCall = 10
const concurrency = 20
/** Random delays make the jobs due in another order than that of the log. */
const maxDelayMs = 10_000

const topicOf = (client: Kafka) =>
  defineTopic('events', { client, partitions: 3, events: { happened: typed<string>() } })

let broker: Awaited<ReturnType<typeof embeddedBroker>>
let live: Queue
let stored: Queue
let topic: ReturnType<typeof topicOf>
let adds: Trickle

const commands = {
  async start(addresses: readonly string[], instance: Instance) {
    broker = await embeddedBroker(addresses, instance, { logLevel: 'warn' })
  },
  async open() {
    const kafka = broker.client()
    // Three partitions, so that the adds depend on every broker.
    live = await kafka.queue('live', { partitions: 3 })
    live.worker(() => {}, { concurrency })
    stored = await kafka.queue('stored', { history: { count: 0 } })
    topic = topicOf(kafka)
  },
  close: (leave: boolean) => broker.close({ leave }),

  /** Adds jobs until `count` wait, with as many events between them if `hasEvents`. */
  async fill(count: number, bytes: number, hasEvents: boolean) {
    const { waiting, delayed } = (await stored.getSummary()).counts
    let missing = count - waiting - delayed
    const lane = async (): Promise<void> => {
      while (missing > 0) {
        missing -= perCall
        const items = Array.from({ length: perCall }, () => ({
          name: 'happened' as const,
          data: randomBytes(bytes).toString('base64').slice(0, bytes),
        }))
        const delay = (): number => Math.ceil(Math.random() * maxDelayMs)
        await stored.addBulk(items.map(item => ({ ...item, opts: { delay: delay() } })))
        if (hasEvents)
          await topic.publishBulk(items.map(item => ({ ...item, key: item.data.slice(0, 3) })))
      }
    }
    await Promise.all([lane(), lane(), lane(), lane()])
  },
  delayed: async () => (await stored.getSummary()).counts.delayed,

  async runJobs(count: number) {
    const { handler, reached } = counter(count)
    await using _worker = stored.worker(handler, { concurrency })
    await reached
  },
  async subscribe(name: string, count: number) {
    const { handler, reached } = counter(count)
    await using _worker = await topic.subscribe(
      name,
      { happened: handler },
      { concurrency, from: 'start' },
    )
    await reached
  },
  unsubscribe: (name: string) => topic.subscription(name).delete(),

  async startAdding(perSecond: number) {
    adds = new Trickle(perSecond, () => live.add('job', 'x'.repeat(100)))
  },
  async stopAdding() {
    await adds.stop()
    return adds.take()
  },
}

function counter(count: number): { handler: () => void; reached: Promise<void> } {
  const { promise, resolve } = Promise.withResolvers<void>()
  let calls = 0
  const handler = (): void => {
    if (++calls === count) resolve()
  }
  return { handler, reached: promise }
}

export type Commands = typeof commands

serve(({ name, args }: { name: keyof Commands; args: unknown[] }) =>
  Reflect.apply(commands[name], undefined, args),
)
