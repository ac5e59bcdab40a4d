// The builds of a publisher and of a subscriber, as users write them, on a simulated cluster.

import { defineTopic, type SubscribeOptions, type TopicEvent } from '@klamm/client/queue'
import { test } from 'vitest'
import { z } from 'zod'
import { readQueueWarnings } from '../../../packages/inspect/src/health/queues.ts'
import { Site } from '../definitions/site.ts'

export interface Build extends SubscribeOptions {
  /** Default: `placed`. The definition has these and `knows`. */
  readonly handles?: readonly string[]
  readonly knows?: readonly string[]
  readonly schema?: z.ZodType
  readonly version?: number
  readonly handle?: (event: TopicEvent) => unknown
}

export function eventsOf(
  names: readonly string[],
  schema: z.ZodType = z.number(),
): Record<string, z.ZodType> {
  return Object.fromEntries(names.map(name => [name, schema]))
}

export async function shopOn(site: Site) {
  const { kafka, lines } = await site.start()
  const events = eventsOf(['placed', 'paid', 'refunded'])
  const orders = defineTopic('orders', { client: kafka, events, partitions: 1 })
  await orders.open()
  const seen: TopicEvent[] = []
  return {
    ...{ site, kafka, lines, orders, seen, billing: orders.subscription('billing') },
    /** The handled values, with `!` after a late one. */
    handled: () => seen.map(({ data, isLate }) => `${data}${isLate ? '!' : ''}`).join(' '),
    /** Takes events such as `placed 1`, which get one key. */
    async publish(...texts: string[]): Promise<void> {
      const all = texts.map(text => text.split(' '))
      await orders.publishBulk(all.map(([name = '', n]) => ({ name, data: Number(n), key: 'k' })))
      await site.sleep(3_000)
    },
    async deploy(build: Build = {}) {
      const { handles = ['placed'], knows = [], schema, version, handle, ...rest } = build
      const { kafka: client, node } = await site.start()
      const events = eventsOf([...handles, ...knows], schema)
      const topic = defineTopic('orders', { client, events, version })
      const run = async (event: TopicEvent): Promise<void> => {
        await handle?.(event)
        seen.push(event)
      }
      const worker = await topic.subscribe('billing', run, { ...rest, events: handles })
      await site.sleep(3_000)
      return { node, worker, stop: () => worker.close().then(() => site.sleep(70_000)) }
    },
    async health(queue = 'orders:billing'): Promise<string> {
      const warnings: string[] = []
      await using core = kafka.core()
      await readQueueWarnings(core, queue, warnings)
      return warnings.join('\n')
    },
  }
}

export function scene(
  name: string,
  body: (shop: Awaited<ReturnType<typeof shopOn>>) => Promise<void>,
): void {
  test(name, () => {
    const site = new Site()
    return site.run(async () => body(await shopOn(site)))
  })
}
