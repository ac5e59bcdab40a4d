// Checks of what surrounds the steps of a handler: the order of signals (STEP-6), and limiters that
// jobs share (STEP-7).

import { seededRandom } from '@klamm/base'
import { simulate } from 'klamm/simulation'
import { demand } from '../violation.ts'
import { limiter } from './limiter.ts'

export async function checkSignals(seed: number): Promise<void> {
  await simulate({ seed, brokers: 1, faults: [] }, async world => {
    const queue = await world.client().queue('chats')
    const job = await queue.add('a', 1)
    const sent = Array.from({ length: 12 }, (_, i) => i >> 1)
    const send = (value: number) => queue.signal(job.id, 'message', value, { repeat: true })
    for (const name of ['withdraw', 'approve']) await queue.signal(job.id, name, name)
    await Promise.all(sent.slice(0, 5).map(send))
    queue.worker(async (_, { step }) => {
      const read = [
        await Promise.race(['approve', 'withdraw'].map(name => step.waitForEvent(name))),
      ]
      for (const n of sent.keys()) {
        read.push(await step.waitForEvent(`turn-${n}`, { event: 'message', timeout: 5_000 }))
        await step.run(`answer-${n}`, () => world.clock.sleep(30))
      }
      return read
    })
    for (const value of sent.slice(5)) {
      await world.clock.sleep((seed * value * 37) % 200)
      await send(value)
    }
    const read = await job.waitUntilFinished({ timeoutMs: 100_000 })
    demand('STEP-6', `${read}` === `withdraw,${sent}`, () => `the handler has read ${read}`)
  })
}

/** The same for one wait with several events, with signals before, during and between the waits. */
export async function checkAnySignals(seed: number): Promise<void> {
  await simulate({ seed, brokers: 1, faults: [] }, async world => {
    const random = seededRandom(seed)
    const queue = await world.client().queue('chats')
    const job = await queue.add('a', 1)
    const events = ['message', 'edit', 'stop']
    const sent = [
      'edit',
      ...Array.from({ length: 12 }, () => random.pick(['message', 'edit'])),
      'stop',
    ]
    const start = () =>
      queue.worker(async (_, { step }) => {
        const read: string[] = []
        for (let n = 0; ; n++) {
          const next = await step.waitForAnyEvent(`turn-${n}`, events, { timeout: 5_000 })
          if (next === undefined) return read
          read.push(`${next.event} ${next.value}`)
          void step.run(`answer-${n}`, () => world.clock.sleep(60))
        }
      })
    await queue.signal(job.id, 'other')
    for (const [i, event] of sent.entries()) {
      if (i === 6) start()
      await world.clock.sleep(random.below(200))
      await queue.signal(job.id, event, i, { repeat: event !== 'stop' })
    }
    const read = await job.waitUntilFinished({ timeoutMs: 100_000 })
    const expected = sent.map((event, i) => `${event} ${i}`)
    demand('STEP-6', `${read}` === `${expected}`, () => `the handler has read ${read}`)
  })
}

export const limiterCases = [
  'throw',
  'race',
  'timeout',
  'deadline',
  'close',
  'wait',
  'back-off',
] as const

export async function checkLimiter(
  seed: number,
  how: (typeof limiterCases)[number],
): Promise<void> {
  await simulate({ seed, brokers: 1, faults: [] }, async world => {
    const queue = await world.client().queue('orders', { attempts: 20, backoff: false })
    const limit = limiter(2)
    const failed = new Set<string>()
    const work = async (id: string, i: number): Promise<void> => {
      await world.clock.sleep(10 + ((seed * i) % 7))
      if (i !== 2 || failed.has(id) || !['throw', 'back-off'].includes(how)) return
      failed.add(id)
      throw new Error('once')
    }
    const start = () =>
      queue.worker(
        async ({ id }, { step }) => {
          const all = Array.from({ length: 24 }, (_, i) => {
            const run = (attempts?: number) => step.run(`${i}`, () => work(id, i), { attempts })
            if (how === 'back-off') return step.withLimit(limit, () => run(2))
            if (how !== 'wait') return step.withLimit(limit, run)
            return step.withLimit(limit, () => step.sleep(`nap ${i}`, 500).then(() => run()))
          })
          if (how === 'deadline') await Promise.race([Promise.all(all), step.sleep('late', 1e7)])
          else await (how === 'race' ? Promise.race(all) : Promise.all(all))
        },
        { concurrency: 3, stopBetweenSteps: true, timeout: how === 'timeout' ? 100 : undefined },
      )
    const worker = start()
    await queue.addBulk([1, 2, 3, 4].map(data => ({ name: 'a', data })))
    if (how === 'close') void world.clock.sleep(100).then(() => worker.close().then(start))
    await world.clock.sleep(20_000)
    const { counts } = await queue.getSummary()
    demand('STEP-7', counts.completed === 4, () => `jobs hang: ${JSON.stringify(counts)}`)
  })
}
