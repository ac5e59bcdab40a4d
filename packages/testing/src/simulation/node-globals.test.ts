// Users' code in a simulation: Node's timers, clocks and random numbers, and real I/O.

import { AsyncLocalStorage } from 'node:async_hooks'
import { pbkdf2, randomBytes, randomInt, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { finished } from 'node:stream/promises'
import { setInterval as every, scheduler, setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test, vi } from 'vitest'
import { simulate } from './simulate.ts'
import type { Simulation } from './simulation.ts'

const hour = 3_600_000
const keptSetTimeout = setTimeout

function calmly(body: (world: Simulation) => Promise<void>, seed = 1): Promise<void> {
  return simulate({ seed, brokers: 1, faults: [] }, body)
}

test('every kind of timer waits in virtual time, and every clock shows it', () =>
  calmly(async ({ clock }) => {
    const waits: Record<string, () => Promise<unknown>> = {
      setTimeout: () => new Promise(resolve => setTimeout(resolve, 9_000)),
      promises: () => sleep(9_000),
      promisify: () => promisify(setTimeout)(9_000),
      scheduler: () => scheduler.wait(9_000),
      signal: () => once(AbortSignal.timeout(9_000), 'abort'),
      async interval() {
        let count = 0
        for await (const _ of every(3_000)) if (++count === 3) return
      },
    }
    const clocks = () => [
      clock.monotonicMs(),
      Date.now(),
      Date.parse(new Date().toISOString()),
      performance.now(),
      Number(process.hrtime.bigint()) / 1e6,
      process.hrtime()[0] * 1_000,
    ]
    for (const [name, wait] of Object.entries(waits)) {
      const before = clocks()
      await wait()
      const elapsed = clocks().map((ms, i) => Math.round(ms - (before[i] ?? 0)))
      expect(elapsed, name).toEqual(before.map(() => 9_000))
    }
    expect(Date.now()).toBe(clock.wallMs())
    expect(new Date(hour).toISOString()).toBe('1970-01-01T01:00:00.000Z')
    expect(new (class extends Date {})()).toBeInstanceOf(Date)
  }))

test('timers can be cleared, refreshed and aborted, and keep the async context', () =>
  calmly(async () => {
    const startMs = Date.now()
    const log: string[] = []
    const note = (what: string) => log.push(`${what} ${Date.now() - startMs}`)
    const storage = new AsyncLocalStorage<string>()
    clearTimeout(setTimeout(note, 5, 'cleared'))
    clearTimeout(Number(setTimeout(note, 5, 'cleared by id')))
    clearImmediate(setImmediate(note, 'cleared'))
    const interval = setInterval(note, 40, 'tick').unref()
    const refreshed = setTimeout(note, 50, 'refreshed')
    storage.run('context', () => setTimeout(() => note(`${storage.getStore()}`), 10))
    const aborted = sleep(hour, 1, { signal: AbortSignal.timeout(20) })
    await expect(aborted).rejects.toMatchObject({
      name: 'AbortError',
      cause: { name: 'TimeoutError' },
    })
    refreshed.refresh()
    await sleep(70)
    clearInterval(interval)
    await sleep(1_000)
    storage.disable()
    expect(log).toEqual(['context 10', 'tick 40', 'refreshed 70', 'tick 80'])
    expect(() => setTimeout('code' as never, 1)).toThrow('callback')
  }))

test('random numbers depend on the seed and on nothing else', async () => {
  const draw = async (seed: number): Promise<unknown[]> => {
    const drawn: unknown[] = []
    await calmly(async () => {
      drawn.push(randomUUID(), crypto.randomUUID(), Math.random(), randomInt(5, 1e9))
      drawn.push(randomBytes(8).toString('hex'), crypto.getRandomValues(new Uint32Array(1))[0])
    }, seed)
    return drawn
  }
  const [first, again, other] = [await draw(1), await draw(1), await draw(2)]
  expect(again).toEqual(first)
  expect(first.filter((each, i) => each === other[i])).toEqual([])
  expect(first[0]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
})

test('the timers of a killed program die with it', async () => {
  const ticks: number[] = []
  await simulate(
    { seed: 1, brokers: 1, faults: ['killProcess'], acceptGaps: ['untouched'] },
    async world => {
      world.program('ticker', async ({ incarnation }) => {
        setInterval(() => ticks.push(incarnation), 100)
      })
      await world.until(() => ticks.filter(each => each > 2).length > 5, '5m')
    },
  )
  expect(ticks[0]).toBe(1)
  expect(ticks).toEqual(ticks.toSorted((a, b) => a - b))
})

test('other code keeps real time during a simulation, and Node’s functions return', async () => {
  const globals = () => [setTimeout, Date, Date.now, Math.random, sleep, performance.now]
  const [before, startMs] = [globals(), Date.now()]
  const [isRunning, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const long = calmly(async world => {
    isRunning.resolve()
    await world.real(() => mayEnd.promise)
    await sleep(1_000)
    expect(new Date().getUTCFullYear()).toBe(2025)
  })
  await isRunning.promise
  await calmly(() => sleep(1_000))
  // Virtual time is paused, so only a real timer can fire.
  await new Promise(resolve => setTimeout(resolve, 1))
  expect(Date.now()).toBeGreaterThanOrEqual(startMs)
  mayEnd.resolve()
  await long
  expect(globals()).toEqual(before)
})

test.each<[string, () => Promise<unknown>]>([
  ['file I/O', () => readFile(import.meta.filename)],
  ['a real timer', () => new Promise(resolve => keptSetTimeout(resolve, 50))],
])('%s outside real() fails the run, and the stack shows where', async (what, work) => {
  const failure = await calmly(async world => {
    world.program('billing', async () => void (await work()))
    await sleep(1)
  }).catch((error: Error) => error)
  expect(`${failure}`).toContain(`seed: 1: program billing has started ${what} outside real()`)
  expect(failure?.cause).toHaveProperty('stack', expect.stringContaining('node-globals.test.ts'))
})

test('a query on a connection that was opened earlier needs real() too', async () => {
  await using server = createServer(socket => socket.pipe(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const query = async (): Promise<void> => {
    socket.write('ping')
    await once(socket, 'data')
  }
  try {
    await calmly(world => world.real(query))
    await calmly(world => world.real(query()))
    await expect(calmly(query)).rejects.toThrow('the test has started network I/O outside real()')
  } finally {
    socket.end()
  }
})

test('other real work fails the run when it resumes simulated code', async () => {
  const hashing = simulate({ seed: 1, brokers: 1, faults: [], limit: '1d' }, async () => {
    await promisify(pbkdf2)('a', 'b', 1, 8, 'sha256')
    await sleep(1)
  })
  await expect(hashing).rejects.toThrow('simulated code was resumed by real I/O or a real timer')
})

test('the function given to real() has real time, and its error arrives', () =>
  calmly(async world => {
    const startMs = Date.now()
    expect(await world.real(() => sleep(2).then(() => Date.now()))).toBeGreaterThan(startMs + hour)
    await expect(world.real(() => readFile('/no/such/file'))).rejects.toThrow('ENOENT')
    expect(await world.real(() => world.real(() => sleep(1, 'nested')))).toBe('nested')
    expect(Date.now()).toBe(startMs)
  }))

test('a promise given to real() that waits for a timer ends, with a warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  await calmly(async world => {
    for (const row of [1, 2]) expect(await world.real(sleep(2, row))).toBe(row)
  })
  expect(warn.mock.calls).toEqual([[expect.stringContaining('real(() => …)'), expect.anything()]])
})

test('logging is not real work', async () => {
  const log = vi.spyOn(console, 'debug').mockImplementation(() => void keptSetTimeout(() => {}, 1))
  onTestFinished(() => log.mockRestore())
  await calmly(async () => {
    console.debug('a line')
    await sleep(1)
  })
  expect(log).toHaveBeenCalledWith('a line')
})

test('a log file needs no real(), unless simulated code waits for it', async () => {
  const directory = temporaryDirectory()
  const path = join(directory, 'log')
  const shared = createWriteStream(path, { flags: 'a' })
  await once(shared, 'ready')
  await calmly(async world => {
    const own = createWriteStream(path, { flags: 'a' })
    for (const log of [shared, own]) log.write('a line\n')
    await sleep(1)
    await world.real(() => Promise.all([shared, own].map(log => finished(log.end()))))
  })
  expect(await readFile(path, 'utf8')).toBe('a line\na line\n')

  const waiting = simulate({ seed: 1, brokers: 1, faults: [], limit: '1d' }, async () => {
    await finished(createWriteStream(path).end('a line\n'))
  })
  await expect(waiting).rejects.toThrow('simulated code was resumed by real I/O')
})

test('a loop that waits for the clock, and an error in a timer, fail the run', async () => {
  const spinning = calmly(async () => {
    for (const endMs = Date.now() + 1; Date.now() < endMs;);
  })
  await expect(spinning).rejects.toThrow('the test waits for the clock in a loop')
  const throwing = calmly(async () => {
    setTimeout(() => JSON.parse('mishap'), 5)
    await sleep(10)
  })
  await expect(throwing).rejects.toThrow(/with seed: 1: .*mishap/)
})
