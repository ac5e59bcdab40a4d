// The process of one system's client, which both adds jobs and handles them. It checks that every
// job that was added is handled exactly once, and that the server has it as completed.
// `entrants.ts` bundles it, because stripping types would add to the memory that is measured.

import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '../clients/peer.ts'
import type { BenchQueue, Contestant, Instance, Payload, Purpose } from './contestant.ts'

export type Step =
  | {
      readonly kind: 'open'
      readonly client: string
      readonly servers: readonly string[]
      readonly purposes: readonly Purpose[]
      readonly instance: Instance
    }
  /** `parallel` calls at a time, each with `perCall` jobs. */
  | {
      readonly kind: 'add'
      readonly parallel: number
      readonly perCall: number
      readonly hasIds?: true
    }
  /** Handles the jobs of the last `add`. */
  | { readonly kind: 'process'; readonly concurrency: number; readonly hasResults?: true }
  /** Adds jobs at a steady rate for an idle worker. */
  | { readonly kind: 'latency'; readonly perSecond: number }
  /** Starts a worker on each queue that keeps running, for the jobs of all instances. */
  | { readonly kind: 'serve'; readonly concurrency: number }
  /** Adds jobs at random times to random queues, and numbers them from `first`. */
  | {
      readonly kind: 'scatter'
      readonly first: number
      readonly durationMs: number
      /** From the time that a job was `due`, latency includes the wait for a busy client. */
      readonly timedFrom: 'call' | 'due'
    }
  /** Returns the jobs that the workers of `serve` have handled. */
  | { readonly kind: 'handled' }
  | { readonly kind: 'unfinished' }

/** `bytes` is the size of a job's data as JSON. */
export type Request = Step & { readonly jobs?: number; readonly bytes?: number }

export interface Timing {
  readonly wallMs: number
  readonly cpuMs: number
  /** For each job, from the call of `add`: to its handler in `latency`, to its end otherwise. */
  readonly latenciesMs?: readonly number[]
  /** The answer to `unfinished`. */
  readonly count?: number
  /** The jobs that were handled since the last `handled`. */
  readonly numbers?: readonly number[]
}

/** A step that takes longer has lost a job. */
const limitMsOf = (jobs: number): number => 120_000 + 5 * jobs

/** Random, so that a system that compresses gains nothing. */
const letters = randomBytes(300_000).toString('base64')
/** About the JSON of a job without its text. */
const envelopeBytes = 20

function payloadOf(n: number, bytes: number): Payload {
  const start = (n * 7_919) % (letters.length - bytes)
  return { n, text: letters.slice(start, start + bytes - envelopeBytes) }
}

const queues = {} as Record<Purpose, BenchQueue>
const servedNumbers: number[] = []

class Stopwatch {
  readonly #startMs = performance.now()
  readonly #startCpu = process.cpuUsage()

  read(): Timing {
    const { user, system } = process.cpuUsage(this.#startCpu)
    return { wallMs: performance.now() - this.#startMs, cpuMs: (user + system) / 1_000 }
  }
}

/** Records which of the jobs 0 to `count - 1` were handled. */
class Handled {
  readonly #times: Uint8Array
  readonly #all = Promise.withResolvers<void>()
  #count = 0

  constructor(count: number) {
    this.#times = new Uint8Array(count)
  }

  add({ n }: Payload): void {
    if (this.#times[n] !== 0) this.#all.reject(new Error(`job ${n} was handled twice`))
    this.#times[n] = 1
    this.#count += 1
    if (this.#count === this.#times.length) this.#all.resolve()
  }

  get all(): Promise<void> {
    return this.#all.promise
  }

  async verify(queue: BenchQueue): Promise<void> {
    const [count, unfinished] = [this.#times.length, await queue.unfinished()]
    if (this.#count === count && unfinished === 0) return
    throw new Error(`${count} jobs were added, ${this.#count} handled, ${unfinished} not completed`)
  }
}

async function add(step: Step & { kind: 'add' }, jobs: number, bytes: number): Promise<Timing> {
  const { parallel, perCall, hasIds } = step
  const queue = queues.throughput
  let next = 0
  const payload = (): Payload => payloadOf(next++, bytes)
  const loop = async (): Promise<void> => {
    while (next < jobs) {
      const length = Math.min(perCall, jobs - next)
      const ids = hasIds && Array.from({ length }, () => randomUUID())
      await (perCall === 1
        ? queue.add(payload())
        : queue.addBulk(Array.from({ length }, payload), ids))
    }
  }
  const stopwatch = new Stopwatch()
  await Promise.all(Array.from({ length: parallel }, loop))
  const timing = stopwatch.read()
  await queue.maintain?.()
  return timing
}

/** Timed from the start of the first handler, so that connecting and joining are left out. */
async function work(step: Step & { kind: 'process' }, jobs: number): Promise<Timing> {
  const { concurrency, hasResults } = step
  const handled = new Handled(jobs)
  let stopwatch: Stopwatch | undefined
  const worker = await queues.throughput.work(concurrency, payload => {
    stopwatch ??= new Stopwatch()
    handled.add(payload)
    return hasResults && { sent: true, n: payload.n }
  })
  await handled.all
  await worker.confirmed(jobs)
  const timing = (stopwatch ?? new Stopwatch()).read()
  await worker.close()
  await handled.verify(queues.throughput)
  return timing
}

async function latency(perSecond: number, jobs: number, bytes: number): Promise<Timing> {
  const queue = queues.latency
  // The first job is not measured: it shows that the worker has started.
  const handled = new Handled(jobs + 1)
  const started = Promise.withResolvers<void>()
  const addedMs: number[] = []
  const latenciesMs: number[] = []
  const worker = await queue.work(100, payload => {
    if (payload.n === jobs) started.resolve()
    else latenciesMs.push(performance.now() - (addedMs[payload.n] ?? Number.NaN))
    handled.add(payload)
  })
  await Promise.all([queue.add(payloadOf(jobs, bytes)), started.promise])
  await sleep(50)
  const stopwatch = new Stopwatch()
  const adds: Promise<unknown>[] = []
  for (let n = 0; n < jobs; n++) {
    await sleep(1_000 / perSecond)
    addedMs[n] = performance.now()
    adds.push(queue.add(payloadOf(n, bytes)))
  }
  await Promise.all([...adds, handled.all])
  await worker.confirmed(jobs + 1)
  const timing = stopwatch.read()
  await worker.close()
  await handled.verify(queue)
  return { ...timing, latenciesMs }
}

async function scatter(
  { first, durationMs, timedFrom }: Step & { kind: 'scatter' },
  jobs: number,
  bytes: number,
): Promise<Timing> {
  const stopwatch = new Stopwatch()
  const [firstMs, ended] = [performance.now(), sleep(durationMs)]
  // Poisson arrivals, given their number.
  const dueMs = Float64Array.from({ length: jobs }, () => firstMs + Math.random() * durationMs)
  const adds: Promise<number>[] = []
  const all = Object.values(queues)
  for (const [i, atMs] of dueMs.sort().entries()) {
    const waitMs = atMs - performance.now()
    if (waitMs > 0) await sleep(waitMs)
    const queue = all[randomInt(all.length)] as BenchQueue
    // A timer can fire a little early.
    const startMs = timedFrom === 'due' ? Math.min(atMs, performance.now()) : performance.now()
    adds.push(queue.add(payloadOf(first + i, bytes)).then(() => performance.now() - startMs))
  }
  const [latenciesMs] = await Promise.all([Promise.all(adds), ended])
  return { ...stopwatch.read(), latenciesMs }
}

async function open({ client, servers, purposes, instance }: Step & { kind: 'open' }) {
  const path = `./${client}.mjs`
  const { contestant }: { contestant: Contestant } = await import(path)
  for (const purpose of purposes) queues[purpose] = await contestant(servers, purpose, instance)
}

async function run(request: Request): Promise<Timing> {
  const { jobs = 0, bytes = envelopeBytes } = request
  const stopwatch = new Stopwatch()
  switch (request.kind) {
    case 'add':
      return add(request, jobs, bytes)
    case 'process':
      return work(request, jobs)
    case 'latency':
      return latency(request.perSecond, jobs, bytes)
    case 'scatter':
      return scatter(request, jobs, bytes)
    case 'open':
      await open(request)
      return stopwatch.read()
    case 'serve':
      for (const queue of Object.values(queues))
        await queue.work(request.concurrency, ({ n }) => void servedNumbers.push(n), {
          confirms: false,
        })
      return stopwatch.read()
    case 'handled':
      return { ...stopwatch.read(), numbers: servedNumbers.splice(0) }
    case 'unfinished': {
      let count = 0
      for (const queue of Object.values(queues)) count += await queue.unfinished()
      return { ...stopwatch.read(), count }
    }
  }
}

serve((request: Request) => {
  const { promise, resolve, reject } = Promise.withResolvers<Timing>()
  const limitMs = limitMsOf(request.jobs ?? 0)
  const late = new Error(`${JSON.stringify(request)} timed out after ${limitMs} ms`)
  const timer = setTimeout(reject, limitMs, late)
  run(request).then(resolve, reject)
  return promise.finally(() => clearTimeout(timer))
})
