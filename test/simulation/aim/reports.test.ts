import { nodeClock } from '@klamm/base/node'
import { defaultBroker, defaultClient } from 'klamm/queue'
import {
  InconclusiveError,
  type Simulation,
  type SimulationOptions,
  simulate,
} from 'klamm/simulation'
import { beforeEach, expect, test, vi } from 'vitest'
import { billing, lateFailure, replayLineProblem, shop } from './shop.ts'

let output = ''
const calm = { brokers: 1, seed: 1, faults: [] }

beforeEach(() => {
  output = ''
  const note = (text: unknown): void => {
    output += `${text}\n`
  }
  vi.spyOn(console, 'log').mockImplementation(note)
  vi.spyOn(process, 'emitWarning').mockImplementation(note)
  return () => void vi.restoreAllMocks()
})

function runShop(options: SimulationOptions, heals = true): Promise<void> {
  return simulate({ brokers: 1, ...options }, async world => void (await shop(world, heals)))
}

test('the replay line reproduces a failure without the seeds before it', async () => {
  expect(await replayLineProblem(1)).toBeUndefined()
})

test('a failure tells its story, and a program can pass its seed back', async () => {
  const body = lateFailure(1)
  const message = `${await simulate({ brokers: 1 }, body).catch(String)}`
  expect(message).toMatch(/1 fault.*got (\d) \(charge of billing\).* was \w+ .*got \1 again/s)
  const seed = Number(/\d+/.exec(message))
  expect(await simulate({ brokers: 1, seed }, body).catch(String)).toBe(message)
})

test('data that is left from an earlier run is reported, and not taken for the cause', async () => {
  let charges = 0
  const leaking = simulate({ brokers: 1 }, async world => {
    charges += (await shop(world)).length
    expect(charges).toBe(4)
  })
  await expect(leaking).rejects.toThrow('Does each run reset its data?')
})

test('a pass reports its coverage, and recovery counts for no time limit', async () => {
  await runShop({ seeds: 5, limit: '20s' })
  expect(output).toMatch(/^simulate passed.*(: [1-9]\d*, .*){4}points hit: 4 of 4\n$/)
})

test('only the listed kinds of faults are aimed', async () => {
  await runShop({ seeds: 2, faults: ['freeze'], failReal: false })
  expect(output).toMatch(/kills inside handlers: 0, pauses inside handlers: [12]/)
  expect(output).toContain('never hit: charge of billing: between the return')
  await runShop({ seeds: 2, faults: ['killProcess'] })
  expect(output).toMatch(/kills inside handlers: [1-9], pauses inside handlers: 0/)
})

test('a program without work has no conclusion, even if it is killed at random', async () => {
  let starts = 0
  const idle = async (world: Simulation): Promise<void> => {
    world.program('idle', async () => void starts++)
    await world.until(() => starts > 1, '10m')
    starts = 0
  }
  const options = { brokers: 1, seeds: 1, faults: ['killProcess'] } as const
  const error = await simulate(options, idle).catch(error => error)
  expect(error).toBeInstanceOf(InconclusiveError)
  expect(error.message).toMatch(/no fault touched the program.*'untouched' to acceptGaps/)
  expect(output).toBe('')
  await simulate({ ...options, acceptGaps: ['untouched'] }, idle)
})

test('a run that ends before the recovery has no conclusion', async () => {
  await expect(runShop({ seeds: 3 }, false)).rejects.toThrow(/^inconclusive: .*had recovered/)
})

test('a handler that gets its work only after the faults is a gap', async () => {
  const late = async (world: Simulation): Promise<void> => {
    world.program('mailer', async ({ client }) => {
      const consumer = client().consumer({ groupId: 'mail', topics: ['t'], fromBeginning: true })
      await consumer.run({
        eachMessage() {
          isRead = true
        },
      })
    })
    let isRead = false
    await shop(world)
    await world
      .client()
      .producer()
      .send({ topic: 't', messages: [{ value: 'a' }] })
    await world.until(() => isRead)
  }
  const options = { brokers: 1, seeds: 2 }
  const message = `${await simulate(options, late).catch(String)}`
  const [, name = ''] = /inconclusive: no fault struck .*add '(.*mail.*)' to/.exec(message) ?? []
  expect(name, message).not.toBe('')
  await simulate({ ...options, acceptGaps: [name] }, late)
})

test('each program has its own default client, and closes only its own workers', () =>
  simulate(calm, async world => {
    const clients = new Set([await defaultClient()])
    const ran: string[] = []
    for (const [name, ms] of Object.entries({ closing: 1, staying: 500 })) {
      world.program(name, async ({ clock, real }) => {
        await clock.sleep(ms)
        clients.add(await defaultClient()).add(await real(defaultClient))
        await billing.worker({ charge: () => void ran.push(name) })
        await clock.sleep(1_000)
        if (name === 'closing') await billing.close()
      })
    }
    await world.clock.sleep(3_000)
    await billing.add('charge', 1)
    await world.until(() => ran.length > 0)
    expect([clients.size, ran]).toEqual([3, ['staying']])
    await expect(defaultBroker()).rejects.toThrow('no default broker')
  }))

test('a real() call that does not end gives a warning', async () => {
  const setTimer = vi.spyOn(nodeClock, 'setTimer')
  await simulate(calm, async world => {
    const call = Promise.withResolvers<void>()
    const result = world.real(() => call.promise)
    setTimer.mock.lastCall?.[1]()
    call.resolve()
    await result
  })
  expect(output).toContain('it must not wait for a broker')
})

test('heal ends although an interrupted job keeps failing', () =>
  simulate({ brokers: 1, seeds: 2, faults: ['killProcess'], limit: '1m' }, async world => {
    world.program('a', async ({ real }) => {
      await billing.worker({ charge: () => real(() => Promise.reject(new Error('down'))) })
    })
    await billing.add('charge', 1, { attempts: 1_000, backoff: { type: 'fixed', delay: 2_000 } })
    await world.heal()
    expect(world.clock.monotonicMs()).toBeLessThan(60_000)
  }))

test('rejects a replay that is malformed or lacks its seed', async () => {
  await expect(runShop({ seed: 1, replay: 'kill' })).rejects.toThrow('replay must be')
  await expect(runShop({ replay: 'broker.1' })).rejects.toThrow('replay needs the seed')
})
