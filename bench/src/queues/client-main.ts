// The process of one system's client, which both adds jobs and handles them. It checks that every
// job that was added is handled exactly once, and that the server has it as completed.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '../clients/peer.ts'
import type { BenchQueue, Contestant, Payload } from './contestant.ts'

export type Step =
  | { readonly kind: 'open' }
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

export type Request = Step & { readonly jobs: number }

export interface Timing {
  readonly wallMs: number
  readonly cpuMs: number
  /** For each job of `latency`, the time from the call of `add` to the start of the handler. */
  readonly latenciesMs?: readonly number[]
}

/** A step that takes longer has lost a job. */
const stepLimitMs = 60_000

/** With its number, a job is about 100 bytes of JSON. */
const text = 'x'.repeat(80)

const [, , name = '', ...servers] = process.argv
const { contestant }: { contestant: Contestant } = await import(`./${name}.ts`)
let queues: Record<'throughput' | 'latency', BenchQueue>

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

async function add({
  jobs,
  parallel,
  perCall,
  hasIds,
}: Request & { kind: 'add' }): Promise<Timing> {
  const queue = queues.throughput
  let next = 0
  const payload = (): Payload => ({ n: next++, text })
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
async function work(request: Request & { kind: 'process' }): Promise<Timing> {
  const { jobs, concurrency, hasResults } = request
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

async function latency(jobs: number, perSecond: number): Promise<Timing> {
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
  await Promise.all([queue.add({ n: jobs, text }), started.promise])
  await sleep(50)
  const stopwatch = new Stopwatch()
  const adds: Promise<unknown>[] = []
  for (let n = 0; n < jobs; n++) {
    await sleep(1_000 / perSecond)
    addedMs[n] = performance.now()
    adds.push(queue.add({ n, text }))
  }
  await Promise.all([...adds, handled.all])
  await worker.confirmed(jobs + 1)
  const timing = stopwatch.read()
  await worker.close()
  await handled.verify(queue)
  return { ...timing, latenciesMs }
}

async function run(request: Request): Promise<Timing> {
  switch (request.kind) {
    case 'add':
      return add(request)
    case 'process':
      return work(request)
    case 'latency':
      return latency(request.jobs, request.perSecond)
    case 'open': {
      const stopwatch = new Stopwatch()
      const throughput = await contestant(servers, 'throughput')
      queues = { throughput, latency: await contestant(servers, 'latency') }
      return stopwatch.read()
    }
  }
}

serve((request: Request) => {
  const { promise, resolve, reject } = Promise.withResolvers<Timing>()
  const late = new Error(`${name}: ${JSON.stringify(request)} timed out after ${stepLimitMs} ms`)
  const timer = setTimeout(reject, stepLimitMs, late)
  run(request).then(resolve, reject)
  return promise.finally(() => clearTimeout(timer))
})
