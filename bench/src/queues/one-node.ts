// The loads on one server with one client, which saturate it. The systems take turns.

import { setTimeout as sleep } from 'node:timers/promises'
import { writtenBytesOf } from '../processes.ts'
import { roundsOf } from '../rounds.ts'
import type { Step } from './client-main.ts'
import { type Entrant, type Running, startWithClient } from './entrants.ts'
import { type Figure, figuresOf, type Plan, type Row } from './figures.ts'

/** Steps on the same jobs. A step without a row only empties the queue. */
export interface Load {
  readonly name: string
  readonly steps: readonly (Step & { readonly row?: string })[]
  /** The time that its steps should take together; the number of jobs is adjusted to it. */
  readonly targetMs: number
  /** Of a job's data. Default: 100. A load that sets it also reports the bytes written. */
  readonly bytes?: number
}

const large = (kilobytes: number): Load => ({
  name: `${kilobytes}kb`,
  targetMs: 1_500,
  bytes: 1_000 * kilobytes,
  steps: [
    { row: `${kilobytes} kB: add, 10 at once`, kind: 'add', parallel: 10, perCall: 1 },
    { row: `${kilobytes} kB: process, concurrency 10`, kind: 'process', concurrency: 10 },
  ],
})

export const oneNodeLoads: readonly Load[] = [
  {
    name: 'bulk',
    targetMs: 1_500,
    steps: [
      { row: 'addBulk', kind: 'add', parallel: 1, perCall: 1_000 },
      { row: 'process, concurrency 100', kind: 'process', concurrency: 100 },
    ],
  },
  {
    name: 'ids',
    targetMs: 1_500,
    steps: [
      { row: 'addBulk with ids', kind: 'add', parallel: 1, perCall: 1_000, hasIds: true },
      { row: 'process with results', kind: 'process', concurrency: 100, hasResults: true },
    ],
  },
  {
    name: 'parallel',
    targetMs: 700,
    steps: [
      { row: 'add, 100 at once', kind: 'add', parallel: 100, perCall: 1 },
      { kind: 'process', concurrency: 100 },
    ],
  },
  {
    name: 'single',
    targetMs: 1_500,
    steps: [
      { row: 'add, one at a time', kind: 'add', parallel: 1, perCall: 1 },
      { row: 'process, one at a time', kind: 'process', concurrency: 1 },
    ],
  },
  {
    name: 'latency',
    targetMs: 1_200,
    steps: [{ row: 'from add to the handler', kind: 'latency', perSecond: 200 }],
  },
  large(20),
  large(200),
]

/** For the writes that a system defers, such as checkpoints. */
const deferredWritesMs = 3_000

export async function measureOneNode(
  entrants: readonly Entrant[],
  loads: readonly Load[],
  { durability, rounds, isQuick }: Plan,
): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack()
  const systems: Running[] = []
  for (const entrant of entrants) systems.push(await startWithClient(stack, entrant, durability))
  const figures: Figure[] = []
  for (const load of loads) {
    if (load.bytes !== undefined) await sleep(deferredWritesMs)
    const all = systems.map(system => new Turns(system, load))
    for (const turns of all) await turns.warmUp()
    for (const { round, subjects } of roundsOf(all, { rounds: rounds ?? (isQuick ? 2 : 5) })) {
      for (const turns of subjects) figures.push(...(await turns.take(round)))
    }
    if (load.bytes !== undefined) {
      await sleep(deferredWritesMs)
      figures.push(...all.flatMap(turns => turns.written()))
    }
    console.error(`${load.name}: done`)
  }
  return figures
}

/** One system's turns at one load. */
class Turns {
  readonly #system: Running
  readonly #load: Load
  readonly #writtenBefore: number
  #jobs = 100
  #addedBytes = 0

  constructor(system: Running, load: Load) {
    this.#system = system
    this.#load = load
    this.#writtenBefore = writtenBytesOf(system.cluster.pids)
  }

  /** Repeats the load with more and more jobs, for twice its target time. */
  async warmUp(): Promise<void> {
    const endMs = performance.now() + 2 * this.#load.targetMs
    while (performance.now() < endMs) await this.take(-1)
  }

  async take(round: number): Promise<Figure[]> {
    const { name, cluster, clients } = this.#system
    const { steps, targetMs, bytes = 100 } = this.#load
    const jobs = this.#jobs
    const measured: [Row, number | readonly number[]][] = []
    let [totalMs, cpuMs] = [0, -1_000 * cluster.cpuSeconds]
    for (const { row, ...step } of steps) {
      const timing = await clients[0].ask({ ...step, jobs, bytes }).finally(() => cluster.check())
      totalMs += timing.wallMs
      cpuMs += timing.cpuMs
      if (row === undefined) continue
      if (timing.latenciesMs === undefined) {
        measured.push([{ title: `${row}, jobs/s`, better: 'more' }, (1_000 * jobs) / timing.wallMs])
        continue
      }
      for (const percentile of [50, 99]) {
        const title = `${row}, p${percentile}, ms`
        measured.push([{ title, better: 'less', percentile }, timing.latenciesMs])
      }
    }
    cpuMs += 1_000 * cluster.cpuSeconds
    const title = `CPU per job in \`${this.#load.name}\`, µs`
    measured.push([{ title, better: 'less' }, (1_000 * cpuMs) / jobs])
    this.#addedBytes += jobs * bytes
    this.#jobs = Math.max(20, Math.round(jobs * Math.min(10, targetMs / totalMs)))
    return figuresOf(name, round, measured)
  }

  /** Of all turns together. */
  written(): Figure[] {
    const { name, cluster } = this.#system
    const title = `${(this.#load.bytes ?? 0) / 1_000} kB: bytes written per byte of data`
    const bytes = writtenBytesOf(cluster.pids) - this.#writtenBefore
    return figuresOf(name, 0, [[{ title, better: 'less' }, bytes / this.#addedBytes]])
  }
}
