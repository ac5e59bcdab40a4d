// Generated handlers that keep a slot of a shared `p-limit` across waits, back-offs and lost
// races, beside jobs that are slow outside their steps (STEP-7). All of their jobs must complete,
// with each step run once, and no `catch` may run around a wait that holds no slot.

import { seededRandom } from '@klamm/base'
import type { Steps } from '@klamm/client'
import { simulate } from 'klamm/simulation'
import pLimit from 'p-limit'
import { demand } from '../violation.ts'

type Held = (step: Steps, name: string, work: (name: string) => unknown) => Promise<unknown>

const inSlot: Record<string, Held> = {
  sleep: (step, name) => step.sleep(name, 700),
  invoke: (step, name) => step.invoke(name, 'children', name),
  event: (step, name) => step.waitForEvent(name, { timeout: 400 }),
  backOff: (step, name, work) =>
    step.run(name, ({ attempt }) => (attempt < 2 ? Promise.reject(new Error()) : work(name)), {
      attempts: 2,
    }),
  async runAndSleep(step, name, work) {
    await step.run(name, () => work(name))
    await step.sleep(`${name} nap`, 300)
  },
}

export async function checkHeldSlots(seed: number): Promise<void> {
  const random = seededRandom(seed)
  const limit = pLimit(1 + random.below(3))
  const [how, held] = random.pick(Object.entries(inSlot))
  const shape = random.pick(['all', 'loop', 'race'] as const)
  const [width, concurrency, slowMs] = [1 + random.below(4), 1 + random.below(4), 8_000]
  const what = `${shape} of ${width} ${how}, concurrency ${concurrency}`
  await simulate({ seed, brokers: 1, faults: [] }, async world => {
    const kafka = world.client()
    const queue = await kafka.queue('orders', { attempts: 1 })
    ;(await kafka.queue('children')).worker(() => world.clock.sleep(200))
    const [done, caught]: [string[], string[]] = [[], []]
    queue.worker(
      async ({ id, data: isSlow }, { step }) => {
        const work = (name: string): void => void done.push(`${id} ${name}`)
        await step.run('first', () => work('first'))
        if (isSlow) await world.clock.sleep(slowMs)
        await step.sleep('free', 20_000).catch(() => caught.push(id))
        const start = (i: number) => step.withLimit(limit, () => held(step, `${i}`, work))
        const indexes = Array.from({ length: width }, (_, i) => i)
        if (shape === 'loop') for (const i of indexes) await start(i)
        else if (shape === 'all') await Promise.all(indexes.map(start))
        else await Promise.race(indexes.map(start))
        await step.run('last', () => work('last'))
      },
      { concurrency },
    )
    await queue.addBulk([0, 1, 2, 3, 4, 5, 6, 7].map(i => ({ name: 'a', data: i === 5 })))
    await world.clock.sleep(120_000)
    const { counts } = await queue.getSummary()
    demand('STEP-7', counts.completed === 8, () => `${what}: jobs hang: ${JSON.stringify(counts)}`)
    demand('STEP-7', caught.length === 0, () => `${what}: a wait without a slot has rejected`)
    demand('STEP-2', new Set(done).size === done.length, () => `${what}: the steps were ${done}`)
  })
}
