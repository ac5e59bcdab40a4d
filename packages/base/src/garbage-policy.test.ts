import { expect, test } from 'vitest'
import { GarbagePolicy } from './garbage-policy.ts'

const mebibyte = 1024 * 1024

/** A thread whose resident memory follows its peak until it is trimmed. Sizes are in MiB. */
class Thread {
  readonly actions: string[] = []
  peak = 0
  /** What the process's other threads hold. */
  application = 0
  pooledPerSecond = 0
  /** The garbage at which V8 collects by itself. */
  step = Number.POSITIVE_INFINITY
  readonly #policy: GarbagePolicy
  readonly #heap: number
  readonly #backgroundMs: number
  #backgroundEndMs = Number.POSITIVE_INFINITY
  #garbage = 0
  #resident = 0
  #nowMs = 0
  #activeMs = 0

  /** `backgroundMs` is how long a background collection takes. */
  constructor(heap: number, backgroundMs = 200, garbageBytes = 40 * mebibyte) {
    this.#policy = new GarbagePolicy({ garbageBytes, ceilingBytes: 600 * mebibyte })
    this.#heap = heap
    this.#backgroundMs = backgroundMs
  }

  run(seconds: number, garbagePerSecond: number, busyFraction: number): void {
    for (const endMs = this.#nowMs + seconds * 1_000; this.#nowMs < endMs;) {
      const ms = this.#policy.nextCheckMs
      this.#nowMs += ms
      this.#activeMs += ms * busyFraction
      this.#garbage += (garbagePerSecond * ms) / 1_000
      this.#resident = Math.max(this.#resident, this.#garbage)
      this.peak = Math.max(this.peak, this.#garbage)
      if (this.#garbage > this.step) this.#garbage = 0
      if (this.#nowMs >= this.#backgroundEndMs) {
        this.#backgroundEndMs = Number.POSITIVE_INFINITY
        this.#garbage = 0
        this.#policy.collectionEnded()
      }
      const action = this.#policy.decide(this.#sample())
      if (action !== undefined) this.actions.push(action)
      if (action === 'trim') this.#resident = this.#garbage
      if (action === 'start') this.#backgroundEndMs = this.#nowMs + this.#backgroundMs
      if (action !== 'collect') continue
      this.#garbage = 0
      this.#policy.collected(this.#sample(), 20)
    }
  }

  #sample() {
    return {
      nowMs: this.#nowMs,
      activeMs: this.#activeMs,
      heapBytes: this.#heap * mebibyte,
      bufferBytes: this.#garbage * mebibyte,
      pooledBytes: this.pooledPerSecond * mebibyte * (this.#nowMs / 1_000),
      residentBytes: () => (this.#resident + this.application) * mebibyte,
    }
  }
}

test('garbage stays below its limit without a pause, and memory is returned once afterwards', () => {
  const thread = new Thread(20)
  thread.run(2, 0, 0)
  thread.run(60, 30, 0.9)
  expect(thread.peak).toBeLessThan(40)
  expect(new Set(thread.actions.splice(0))).toEqual(new Set(['start']))
  thread.run(600, 0, 0)
  expect(thread.actions.slice(-2)).toEqual(['start', 'trim'])
  expect(thread.actions.filter(action => action === 'trim')).toHaveLength(1)
})

test('the memory of a burst is returned while small requests keep the thread busy', () => {
  const thread = new Thread(20)
  thread.run(10, 0, 0)
  thread.run(20, 100, 0.9)
  thread.actions.length = 0
  thread.run(15, 0.5, 0.3)
  expect(thread.actions.splice(0)).toContain('trim')
  thread.run(600, 0.5, 0.3)
  expect(thread.actions).not.toContain('trim')
})

test('a load that only reuses buffers is not interrupted by a trim', () => {
  const thread = new Thread(20)
  thread.pooledPerSecond = 100
  thread.run(1, 0, 0)
  thread.run(120, 0, 0.9)
  expect(thread.actions).toEqual([])
})

test('a steady load of small requests is not taken for a burst that has ended', () => {
  const thread = new Thread(20, 200, 128 * mebibyte)
  thread.step = 8
  thread.run(10, 0, 0)
  thread.actions.length = 0
  thread.run(600, 2, 0.4)
  expect(thread.actions).not.toContain('trim')
})

test.each([
  { perSecond: 1, peak: 66, collections: 10 },
  { perSecond: 64, peak: 90, collections: 600 },
])(
  '$perSecond MiB of garbage a second stay below $peak MiB',
  ({ perSecond, peak, collections }) => {
    const thread = new Thread(20, 200, 128 * mebibyte)
    thread.run(10, 0, 0)
    thread.actions.length = 0
    thread.run(600, perSecond, 0.4)
    expect(thread.peak).toBeLessThan(peak)
    expect(thread.actions.length).toBeLessThanOrEqual(collections)
  },
)

test('a light load that comes and goes is never paused', () => {
  const thread = new Thread(20)
  for (let i = 0; i < 20; i++) {
    thread.run(10, 5, 0.15)
    thread.run(10, 1, 0.04)
  }
  expect(thread.actions).not.toContain('collect')
})

test('if V8 starts no background collection, a pause keeps garbage near its limit', () => {
  const thread = new Thread(20, Number.POSITIVE_INFINITY)
  thread.run(2, 0, 0)
  thread.run(60, 30, 0.9)
  expect(thread.peak).toBeLessThan(50)
  thread.run(30, 0, 0)
  expect(thread.actions).toContain('trim')
})

test('an idle thread returns the memory of its start, and is then left alone', () => {
  const thread = new Thread(20)
  thread.run(10, 0.01, 0.01)
  expect(thread.actions.splice(0)).toEqual(['start', 'trim'])
  thread.run(600, 0.01, 0.01)
  expect(thread.actions).toEqual([])
})

test('a thread that has small requests from its start on returns the memory of that start', () => {
  const thread = new Thread(20, 200, 128 * mebibyte)
  thread.step = 8
  thread.run(600, 1, 0.4)
  expect(thread.actions.filter(action => action === 'trim')).toHaveLength(1)
})

test('a growing application has a busy thread trimmed at most once a minute', () => {
  const thread = new Thread(20, 200, 128 * mebibyte)
  for (let i = 0; i < 60; i++) {
    thread.application += 40
    thread.run(5, 1, 0.4)
  }
  expect(thread.actions.filter(action => action === 'trim')).toHaveLength(5)
})

test('under steady small requests, a trim needs no collection', () => {
  const thread = new Thread(20, 200, 128 * mebibyte)
  thread.run(20, 0.1, 0.4)
  thread.actions.length = 0
  thread.application += 40
  thread.run(70, 0.1, 0.4)
  expect(thread.actions).toEqual(['trim'])
})

test('a large heap is collected only above the ceiling, because the pause is long', () => {
  const thread = new Thread(400)
  thread.run(6, 30, 0.9)
  expect(thread.actions).toEqual([])
  thread.run(2, 30, 0.9)
  expect(thread.actions).toEqual(['collect'])
})
