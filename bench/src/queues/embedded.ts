// The loads of a service with three instances, each of which adds jobs at a fixed rate and runs a
// worker. CPU time and memory are sums over the instances and the server, if there is one.

import { setTimeout as sleep } from 'node:timers/promises'
import { anonymousMbOf, cpuSecondsOf } from '../processes.ts'
import { roundsOf } from '../rounds.ts'
import type { Request } from './client-main.ts'
import { type Entrant, type Running, startService } from './entrants.ts'
import { type Figure, figuresOf, type Plan, type Row } from './figures.ts'

/** The jobs a second of all instances together. */
export const embeddedRates: readonly number[] = [30, 300]

const jobBytes = 200
const concurrency = 10
const idleSeconds = 15
/** A job that is not completed this long after the last `add` is lost. */
const lostAfterMs = 60_000

const less = (title: string): Row => ({ title: `embedded${title}`, better: 'less' })

export async function measureEmbedded(
  entrants: readonly Entrant[],
  rates: readonly number[],
  { rounds, isQuick }: Plan,
): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack()
  const services: Service[] = []
  for (const entrant of entrants) services.push(new Service(await startService(stack, entrant)))
  const [warmUpSeconds, turnSeconds] = isQuick ? [8, 4] : [20, 6]
  for (const service of services) await service.warmUp(warmUpSeconds)
  const figures: Figure[] = []
  const idle = new Map<Service, Promise<Figure[]>>()
  const plan = { rounds: rounds ?? (isQuick ? 1 : 5) }
  for (const { round, subjects } of roundsOf(services, plan)) {
    for (const service of subjects) {
      figures.push(...((await idle.get(service)) ?? []))
      for (const rate of rates) figures.push(...(await service.load(round, rate, turnSeconds)))
      // The next system takes its turn meanwhile.
      idle.set(service, service.idle(round))
    }
    console.error(`embedded: round ${round + 1} done`)
  }
  figures.push(...(await Promise.all(idle.values())).flat())
  for (const service of services) await service.verify()
  return figures
}

class Service {
  readonly #system: Running
  #added = 0

  constructor(system: Running) {
    this.#system = system
  }

  async warmUp(seconds: number): Promise<void> {
    await this.#count({ kind: 'serve', concurrency })
    await this.#trickle(Math.max(...embeddedRates), seconds)
  }

  async load(round: number, rate: number, seconds: number): Promise<Figure[]> {
    const before = cpuSecondsOf(this.#pids)
    const latenciesMs = await this.#trickle(rate, seconds)
    const cpuMicros = 1e6 * (cpuSecondsOf(this.#pids) - before)
    const at = (figure: string): Row => less(`, ${rate} jobs/s: ${figure}`)
    return figuresOf(this.#system.name, round, [
      [at('CPU per job, µs'), cpuMicros / latenciesMs.length],
      [{ ...at('p50 of add, ms'), percentile: 50 }, latenciesMs],
      [{ ...at('p99 of add, ms'), percentile: 99 }, latenciesMs],
      [{ ...at('slowest add, ms'), percentile: 100 }, latenciesMs],
      [at('anonymous memory, MB'), anonymousMbOf(this.#pids)],
    ])
  }

  async idle(round: number): Promise<Figure[]> {
    const before = cpuSecondsOf(this.#pids)
    await sleep(1_000 * idleSeconds)
    const percent = (100 * (cpuSecondsOf(this.#pids) - before)) / idleSeconds
    return figuresOf(this.#system.name, round, [
      [less(`: CPU in the ${idleSeconds} s after a load, % of a core`), percent],
      [less(': anonymous memory after those, MB'), anonymousMbOf(this.#pids)],
    ])
  }

  async verify(): Promise<void> {
    const { name, clients } = this.#system
    const handled = await this.#count({ kind: 'handled' })
    const { count } = await clients[0].ask({ kind: 'unfinished' })
    if (handled === this.#added && count === 0) return
    throw new Error(`${name}: ${this.#added} jobs were added, ${handled} handled, ${count} left`)
  }

  /** Resolves with the duration of each `add`, when all jobs are handled. */
  async #trickle(rate: number, seconds: number): Promise<number[]> {
    const { name, clients } = this.#system
    const perSecond = rate / clients.length
    const step = { kind: 'trickle', perSecond, jobs: perSecond * seconds, bytes: jobBytes } as const
    // The instances' jobs are spread evenly, so that they do not share commits by design.
    const timings = await Promise.all(
      clients.map((client, i) => client.ask({ ...step, delayMs: (1_000 * i) / rate })),
    )
    this.#added += rate * seconds
    const endMs = performance.now() + lostAfterMs
    while ((await this.#count({ kind: 'handled' })) < this.#added) {
      if (performance.now() > endMs) throw new Error(`${name}: not all jobs were handled`)
      await sleep(100)
    }
    return timings.flatMap(({ latenciesMs = [] }) => latenciesMs)
  }

  async #count(request: Request): Promise<number> {
    const answers = await Promise.all(this.#system.clients.map(client => client.ask(request)))
    return answers.reduce((sum, { count = 0 }) => sum + count, 0)
  }

  get #pids(): number[] {
    const { cluster, clients } = this.#system
    return [...cluster.pids, ...clients.map(({ pid }) => pid)]
  }
}
