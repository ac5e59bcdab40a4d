// Real calls that fail, that hold locks, and that are made outside Klamm's own handlers.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { nodeClock } from '@klamm/base/node'
import { Queue, Worker } from 'bullmq'
import { klammBackend } from 'klamm/bullmq'
import { type Simulation, type SimulationOptions, simulate } from 'klamm/simulation'
import { beforeEach, expect, test, vi } from 'vitest'
import { billing } from './shop.ts'

type Body = (world: Simulation) => Promise<void>
let output = ''

beforeEach(() => {
  output = ''
  const note = (text: unknown): void => {
    output += `${text}\n`
  }
  vi.spyOn(console, 'log').mockImplementation(note)
  vi.spyOn(process, 'emitWarning').mockImplementation(note)
  return () => void vi.restoreAllMocks()
})

const run = (options: SimulationOptions, body: Body) =>
  simulate({ brokers: 1, seeds: 3, ...options }, body)

async function chargeAll(
  world: Simulation,
  charge: (order: number) => Promise<unknown>,
  concurrency = 1,
) {
  for (const name of ['a', 'b']) {
    world.program(name, async () => {
      await billing.worker(
        { charge: async ({ data }) => void (await charge(data)) },
        { concurrency },
      )
    })
  }
  await Promise.all([1, 2, 3, 4].map(order => billing.add('charge', order)))
  await world.heal()
}

test('a swallowed error is found and replayed, and a handler that throws passes', async () => {
  const inserting =
    (onError?: () => void): Body =>
    async world => {
      const rows = new Set<number>()
      await chargeAll(world, order => world.real(async () => rows.add(order)).catch(onError))
      assert.ok(rows.size === 4, 'lost')
    }
  const [options, swallowing] = [{}, inserting(() => {})]
  const message = `${await run(options, swallowing).catch(String)}`
  expect(message).toMatch(/lost.*1 fault.*given an error before its 1st real\(\) call/s)
  const [, seed, replay = ''] = /seed: (\d+), replay: '(.*)'/.exec(message) ?? []
  expect(await run({ ...options, seed: Number(seed), replay }, swallowing).catch(String)).toBe(
    message,
  )
  await run({}, inserting())
  expect(output).toMatch(/failed real\(\) calls: [1-9]/)
  await expect(run({ failReal: true, aim: false }, swallowing)).rejects.toThrow('aim: false')
})

test('a consumer that an injected error ends is restarted', async () => {
  const failReal = vi.fn(() => new Error('deadlock detected'))
  await run({ failReal, faults: [] }, async world => {
    const rows = new Set<number>()
    await world
      .client()
      .producer()
      .send({ topic: 't', messages: [{ value: 'a' }, { value: 'b' }] })
    world.program('a', async ({ client, real }) => {
      const consumer = client().consumer({ groupId: 'g', topics: ['t'], fromBeginning: true })
      for await (const { offset } of consumer.messages()) await real(async () => rows.add(offset))
    })
    await world.heal()
    await world.until(() => rows.size === 2)
  })
  expect(failReal).toHaveBeenCalled()
})

/** Like a database's lock, this one outlives kills and runs. */
function locking(concurrency: number, checksFirst = true): Body {
  let last = Promise.resolve()
  const lock = async (): Promise<() => void> => {
    const [earlier, { promise, resolve }] = [last, Promise.withResolvers<void>()]
    last = promise
    await earlier
    return resolve
  }
  return async world => {
    const rows: number[] = []
    const charge = async (order: number): Promise<void> => {
      const unlock = await world.real(lock)
      const isCharged = await world.real(async () => checksFirst && rows.includes(order))
      if (!isCharged) await world.real(async () => rows.push(order))
      await world.real(async () => unlock())
    }
    await chargeAll(world, charge, concurrency)
    await world.real(async () => (await lock())())
    assert.ok(`${rows.sort()}` === '1,2,3,4', `charged ${rows}`)
  }
}

test('an undeclared lock across calls fails the run, with its place and the option', async () => {
  const setTimer = nodeClock.setTimer.bind(nodeClock)
  vi.spyOn(nodeClock, 'setTimer').mockImplementation((ms, fire) =>
    setTimer(ms === 60_000 ? 1_000 : ms, fire),
  )
  await expect(run({}, locking(1))).rejects.toThrow(
    /real-calls\.test\.ts:\d+.*is stuck.*locks: true/,
  )
})

test('with declared locks, calls wait for each other, and a duplicate is still found', async () => {
  await run({ locks: true }, locking(4))
  expect(output).toMatch(/failed real\(\) calls: [1-9]/)
  expect(output).not.toContain('has taken')
  await expect(run({ locks: true }, locking(1, false))).rejects.toThrow(/charged.*locks: true/s)
})

test('a pool may close an idle connection from a virtual timer', async () => {
  await using server = createServer(socket => socket.resume()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  await once(socket, 'connect')
  await run({ seeds: 1, faults: [] }, async world => {
    setTimeout(() => socket.write('bye', () => socket.end()), 10)
    await world.clock.sleep(20)
  })
  expect(socket.writableEnded).toBe(true)
})

test('a stuck run rejects with the place of the call', async () => {
  const stuck = run({ realTimeout: 1 }, world =>
    chargeAll(world, () => world.real(() => new Promise(() => {}))),
  )
  await expect(stuck).rejects.toThrow(
    /call of program . \(at \S*real-calls\.test\.ts:\d+.* is stuck/,
  )
})

test('a fault outside handlers names the place of its call', async () => {
  const route = run({ faults: ['killProcess'], failReal: false }, async world => {
    let open = 0
    world.program('api', async ({ real }) => {
      await real(async () => open++)
      await real(async () => open--)
    })
    await world.heal()
    assert.equal(open, 0)
  })
  await expect(route).rejects.toThrow(/killed \w+ a real\(\) call \(at \S*real-calls\.test\.ts:\d+/)
})

test('heal waits for the stalled jobs of BullMQ, and a failure names the job', async () => {
  const charging =
    (isIdempotent: boolean): Body =>
    async world => {
      const rows: number[] = []
      const insert = async (order: number) =>
        (isIdempotent && rows.includes(order)) || rows.push(order)
      const connection = {}
      world.program('a', async ({ client, real }) => {
        const options = { connection, concurrency: 2 }
        new Worker('q', job => real(() => insert(job.data)), options, klammBackend(client())).on(
          'error',
          () => {},
        )
      })
      const queue = new Queue('q', { connection }, klammBackend(world.client()))
      for (const order of [1, 2, 3]) await queue.add('charge', order, { attempts: 5 })
      await world.heal()
      await world.until(() => new Set(rows).size === 3)
      assert.ok(rows.length === 3, 'twice')
    }
  await expect(run({}, charging(false))).rejects.toThrow(
    /twice.*killed .*, for \d.*got \d again \(charge of q\)/s,
  )
  await run({}, charging(true))
  expect(output).toMatch(/redeliveries: [1-9].* of 4\n/)
  expect(output).not.toContain('a real() call')
})
