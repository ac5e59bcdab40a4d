// A queue of `kafka.queue` has the same defaults as a definition.

import { setImmediate } from 'node:timers/promises'
import { json } from '@klamm/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { onSite, rate } from './deploying.ts'
import { queueName, type Site } from './site.ts'

test.for([
  [{}, 4],
  [{ sendTimeout: '20s' }, 0],
  [{ sendTimeout: false }, 0],
] as const)('with %j, %i calls reject after 15 s of an outage', ([options, count]) =>
  onSite(async site => {
    const { kafka } = await site.start()
    const queue = await kafka.queue(queueName, options)
    const callAll = (): Promise<unknown>[] => [
      queue.add('send', 1),
      queue.addBulk([{ name: 'send', data: 1 }]),
      queue.signal('a', 'go', 1),
      kafka.addFlow([{ ref: 'a', queue, data: 1 }]),
    ]
    await Promise.all(callAll())
    site.cluster.crash(1, 'process')
    const errors: unknown[] = []
    for (const call of callAll()) call.catch(error => errors.push([error.code, error.mayBeStored]))
    await site.sleep(14_900)
    expect(errors).toEqual([])
    await site.sleep(200)
    expect(errors).toEqual(Array(count).fill(['ERR_DELIVERY_TIMEOUT', true]))
  })(),
)

test('an add that is refused at once does not reject again after its sendTimeout', () =>
  onSite(async site => {
    const onUnhandled = vi.fn()
    process.on('unhandledRejection', onUnhandled)
    onTestFinished(() => void process.off('unhandledRejection', onUnhandled))
    const queue = await (await site.start()).kafka.queue(queueName)
    await expect(queue.add('send', 1n)).rejects.toMatchObject({ code: 'ERR_SERIALIZATION' })
    await site.sleep(20_000)
    await setImmediate()
    expect(onUnhandled).not.toHaveBeenCalled()
  })())

test.for([
  [{}, [10], 1],
  [{ schemaWait: false }, [], 2],
] as const)('with %j, a later worker gets %j of the rejected jobs', ([options, expected, dead]) =>
  onSite(async site => {
    const seen: number[] = []
    const work = async (schema: z.ZodNumber) => {
      const { kafka } = await site.start()
      const queue = await kafka.queue(queueName, { ...options, data: json(schema) })
      queue.worker(job => void seen.push(job.data))
      return queue
    }
    const old = await work(z.number().max(9))
    const text = { serialize: (value: string) => value, deserialize: String }
    const api = await (await site.start()).kafka.queue(queueName, { data: text })
    await api.addBulk(['10', 'no JSON'].map(data => ({ name: 'send', data })))
    await site.sleep(3_000)
    await work(z.number())
    await site.sleep(10_000)
    expect(seen).toEqual(expected)
    expect(await old.deadLetters.list()).toHaveLength(dead)
  })(),
)

test.each(['sendTimeout', 'schemaWait'])('an invalid %s is refused', option =>
  onSite(async site => {
    const { kafka } = await site.start()
    await expect(kafka.queue(queueName, { [option]: 'soon' })).rejects.toThrow(option)
    expect(await kafka.listQueues()).toEqual([])
  })(),
)

async function open(site: Site, max: number) {
  const process = await site.start()
  return { ...process, queue: await process.kafka.queue(queueName, rate(max)) }
}

async function rateOf(site: Site): Promise<number> {
  return Object((await (await site.operator()).getSettings()).limiter).max
}

test.for([undefined, 3, 5])("only a worker replaces a worker's settings (before: %s)", before =>
  onSite(async site => {
    if (before !== undefined) await open(site, before)
    const first = await open(site, 5)
    first.queue.worker(() => {})
    await site.sleep(2_000)
    first.node.crash()
    const api = await open(site, 7)
    expect(await rateOf(site)).toBe(5)
    expect(api.lines.join()).toContain('a worker has declared that')
    api.queue.worker(() => {})
    await site.sleep(2_000)
    expect(await rateOf(site)).toBe(7)
  })(),
)

test(
  'a worker that starts late does not undo what was declared since its queue was opened',
  onSite(async site => {
    const early = await open(site, 5)
    await open(site, 7)
    early.queue.worker(() => {})
    await site.sleep(2_000)
    expect(await rateOf(site)).toBe(7)
  }),
)
