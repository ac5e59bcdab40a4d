import { readFile } from 'node:fs/promises'
import { string } from '@klamm/client'
import { expect, test } from 'vitest'
import type { FaultKind } from './faults.ts'
import { simulate } from './simulate.ts'
import type { Simulation } from './simulation.ts'

const orderCount = 20

/** Each order should be charged once; `charge` is called for every delivery. */
async function shop(world: Simulation, charge: (order: string) => void): Promise<void> {
  const seen = new Set<string>()
  world.program('billing', async ({ client }) => {
    const consumer = client().consumer({
      groupId: 'billing',
      topics: ['orders'],
      fromBeginning: true,
      value: string(),
    })
    await consumer.run({
      eachMessage: ({ value }) => {
        if (value === null) return
        seen.add(value)
        charge(value)
      },
    })
  })
  const producer = world.client().producer()
  for (let order = 0; order < orderCount; order++) {
    await producer.send({ topic: 'orders', messages: [{ value: `order ${order}` }] })
    await world.clock.sleep(500)
  }
  await world.heal()
  await world.until(() => seen.size === orderCount)
}

test('an idempotent program passes under all faults', async () => {
  let runs = 0
  await simulate({ seeds: 5 }, async world => {
    const charged = new Set<string>()
    await shop(world, order => charged.add(order))
    expect(charged.size).toBe(orderCount)
    runs += 1
  })
  expect(runs).toBe(5)
})

test('a non-idempotent program fails, and its seed reproduces the same failure', async () => {
  const careless = async (world: Simulation): Promise<void> => {
    const charged: string[] = []
    await shop(world, order => charged.push(order))
    expect(new Set(charged).size).toBe(charged.length)
  }
  const failure = await simulate({ seeds: 100 }, careless).catch((error: Error) => error)
  expect(failure).toHaveProperty('message', expect.stringMatching(/^with seed: \d+: /))
  const seed = Number(/\d+/.exec(`${failure}`)?.[0])
  await expect(simulate({ seed }, careless)).rejects.toThrow((failure as Error).message)
}, 60_000)

test('an error that a program throws becomes the cause of the simulation’s error', async () => {
  const cause = new Error('no more paper')
  const printing = simulate({ seeds: 1, faults: [] }, async world => {
    world.program('printer', () => Promise.reject(cause))
    await world.clock.sleep(1_000)
  })
  await expect(printing).rejects.toMatchObject({ message: 'with seed: 1: no more paper', cause })
})

test('a condition that is never met and a test that never finishes both time out', async () => {
  const waiting = simulate({ seeds: 1, faults: [], limit: '10m' }, world => {
    return world.until(() => false, '1m')
  })
  await expect(waiting).rejects.toThrow('not met within 1m')
  const forever = simulate({ seeds: 1, limit: '5s' }, () => new Promise(() => {}))
  await expect(forever).rejects.toThrow('did not finish within 5000 ms')
})

test('only the requested kinds of faults are injected', async () => {
  const incarnationsWith = async (faults: readonly FaultKind[]): Promise<number> => {
    let most = 0
    await simulate({ seeds: 1, faults, acceptGaps: ['untouched'] }, async world => {
      world.program('watch', async ({ incarnation }) => {
        most = Math.max(most, incarnation)
      })
      await world.clock.sleep(60_000)
    })
    return most
  }
  expect(await incarnationsWith(['slowDisk'])).toBe(1)
  expect(await incarnationsWith(['killProcess'])).toBeGreaterThan(1)
})

test('the flipBit fault works even if no data has been written yet', async () => {
  await simulate({ seeds: 1, faults: ['flipBit'] }, world => world.clock.sleep(60_000))
})

test('virtual time does not advance while world.real() awaits real I/O', async () => {
  await simulate({ seeds: 1, faults: [] }, async world => {
    const beforeMs = world.clock.monotonicMs()
    await world.real(readFile(import.meta.filename))
    expect(world.clock.monotonicMs()).toBe(beforeMs)
  })
})

test('rejects invalid options', async () => {
  const run = async (): Promise<void> => {}
  await expect(simulate({ faults: ['fire' as 'freeze'] }, run)).rejects.toThrow(
    "unknown name 'fire'",
  )
  await expect(simulate({ seed: Number.NaN }, run)).rejects.toThrow(
    'seed must be a positive integer',
  )
  await expect(simulate({ seeds: 0 }, run)).rejects.toThrow('seeds must be a positive integer')
  await expect(simulate({ limit: 'soon' }, run)).rejects.toThrow('7d, got soon')
  await expect(simulate({ config: { 'log.rol.ms': 1 } }, run)).rejects.toThrow("'log.roll.ms'")
})
