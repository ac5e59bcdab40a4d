// The `service` load: three instances whose jobs arrive at random times on twenty queues. CPU time
// and memory are sums over the instances and the servers.

import { setTimeout as sleep } from 'node:timers/promises'
import { anonymousMbOf, cpuSecondsOf, watchMachine } from '../processes.ts'
import { roundsOf } from '../rounds.ts'
import { type Entrant, type Running, startService } from './entrants.ts'
import { type Figure, figuresOf, type Plan, type Row } from './figures.ts'

const queues = Array.from({ length: 20 }, (_, i) => `queue-${i}` as const)
const jobBytes = 200
const concurrency = 20
/** A job that is not completed this long after the last `add` is lost. */
const lostAfterMs = 60_000

/** With these, three rounds have 1,350 adds for the p99 at 30 jobs a second. */
const fullSeconds = { first: 60, warmUp: 90, steady: 10, settle: 3, at1: 9, at30: 15, at300: 7 }
const quickSeconds = { first: 1, warmUp: 1, steady: 2, settle: 1, at1: 3, at30: 2, at300: 2 }
/** Of four systems, none then waits for 8 s, after which V8 shrinks an idle heap. */
const steadyTurnSeconds = 2

const less = (title: string): Row => ({ title, better: 'less' })

type Seconds = typeof fullSeconds
type Measured = [Row, number | readonly number[]][]

async function lightRows(service: Service, seconds: Seconds): Promise<Measured> {
  const { percentOfCore } = await service.load(1, seconds.at1)
  return [[less('1 job/s: CPU, % of a core'), percentOfCore]]
}

async function busyRows(service: Service, heavyRate: number, seconds: Seconds): Promise<Measured> {
  const medium = await service.load(30, seconds.at30)
  const heavy = await service.load(heavyRate, seconds.at300)
  return [...rowsAt(30, medium), ...rowsAt(heavyRate, heavy, ', after a pause')]
}

function steadyRows(rate: number, turns: readonly Cost[]): Measured {
  const mean = (name: 'microsPerJob' | 'busyPercent' | 'memoryMb'): number =>
    turns.reduce((sum, turn) => sum + turn[name], 0) / turns.length
  const latenciesMs = turns.flatMap(turn => turn.latenciesMs)
  const all = { microsPerJob: mean('microsPerJob'), busyPercent: mean('busyPercent'), latenciesMs }
  return [...rowsAt(rate, all), [less(`${rate} jobs/s: anonymous memory, MB`), mean('memoryMb')]]
}

function rowsAt(
  rate: number,
  cost: Pick<Cost, 'microsPerJob' | 'latenciesMs' | 'busyPercent'>,
  when = '',
): Measured {
  const at = (title: string): Row => less(`${rate} jobs/s${when}: ${title}`)
  return [
    // From the cost per job, so that a system that falls behind does not look cheaper.
    [at('CPU, % of a core'), (cost.microsPerJob * rate) / 10_000],
    [{ ...at('p50 of add, ms'), percentile: 50 }, cost.latenciesMs],
    [{ ...at('p99 of add, ms'), percentile: 99 }, cost.latenciesMs],
    [at('machine busy, %'), cost.busyPercent],
  ]
}

export async function measureManyQueues(
  entrants: readonly Entrant[],
  { rounds, isQuick }: Plan,
  isTogether: boolean,
): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack()
  const seconds = isQuick ? quickSeconds : fullSeconds
  const report = (text: string): void =>
    console.error(`service: ${text} at ${Math.round(process.uptime())} s`)
  const services: Service[] = []
  for (const entrant of entrants) {
    services.push(await Service.start(stack, entrant))
    report(`${entrant.name} started`)
  }
  const groupsOf = (all: readonly Service[]) => (isTogether ? [all] : all.map(each => [each]))
  // Systems that run together share the highest rate, which occupies two cores.
  const sharing = isTogether ? services.length : 1
  const heavyRate = Math.round(300 / sharing)
  const figures: Figure[] = []
  const warmUp = async (service: Service): Promise<void> => {
    const first = await service.load(heavyRate, sharing * seconds.first)
    figures.push(...figuresOf(service.name, 0, rowsAt(heavyRate, first, ', first minute')))
    await service.load(heavyRate, sharing * seconds.warmUp)
  }
  for (const group of groupsOf(services)) await Promise.all(group.map(warmUp))
  const roundCount = rounds ?? (isQuick ? 1 : 3)
  // The systems have been idle while the others warmed up, so two more rounds come first.
  for (let round = -2; round < roundCount; round++) {
    const turns = new Map(services.map(service => [service, [] as Cost[]]))
    const turn = async (service: Service): Promise<void> =>
      void turns.get(service)?.push(await service.load(heavyRate, steadyTurnSeconds))
    for (let left = seconds.steady; left > 0; left -= steadyTurnSeconds)
      for (const group of groupsOf(services)) await Promise.all(group.map(turn))
    for (const [{ name }, costs] of round < 0 ? [] : turns)
      figures.push(...figuresOf(name, round, steadyRows(heavyRate, costs)))
  }
  report('steady state done')
  for (const { round, subjects } of roundsOf(services, { rounds: roundCount })) {
    await sleep(1_000 * seconds.settle)
    const measure = async (service: Service, rows: Promise<Measured>): Promise<void> => {
      figures.push(...figuresOf(service.name, round, await rows))
    }
    // This rate costs little more than waiting for a turn does, so all systems have it at once.
    await Promise.all(subjects.map(service => measure(service, lightRows(service, seconds))))
    for (const group of groupsOf(subjects))
      await Promise.all(group.map(each => measure(each, busyRows(each, heavyRate, seconds))))
    report(`round ${round + 1} done`)
  }
  for (const service of services) await service.verify()
  return figures
}

interface Cost {
  readonly percentOfCore: number
  /** Of all cores while the jobs were added, whichever processes used them. */
  readonly busyPercent: number
  readonly microsPerJob: number
  readonly latenciesMs: readonly number[]
  /** From the planned end of the load until its last job was added and handled. */
  readonly behindMs: number
  readonly memoryMb: number
}

export class Service {
  readonly name: string
  readonly #system: Running
  #added = 0

  private constructor(system: Running) {
    this.name = system.name
    this.#system = system
  }

  static async start(stack: AsyncDisposableStack, entrant: Entrant): Promise<Service> {
    const system = await startService(stack, entrant, queues)
    const serve = { kind: 'serve', concurrency } as const
    await Promise.all(system.clients.map(client => client.ask(serve)))
    return new Service(system)
  }

  /** Resolves when each of its jobs has been handled. */
  async load(rate: number, seconds: number, timedFrom: 'call' | 'due' = 'call'): Promise<Cost> {
    const { cluster, clients } = this.#system
    const pids = [...cluster.pids, ...clients.map(({ pid }) => pid)]
    const [first, jobs] = [this.#added, Math.round((rate * seconds) / clients.length)]
    const missing = new Set(Array.from({ length: jobs * clients.length }, () => this.#added++))
    const step = { kind: 'scatter', jobs, bytes: jobBytes, durationMs: 1_000 * seconds } as const
    const [startMs, cpuBefore] = [performance.now(), cpuSecondsOf(pids)]
    const busySince = watchMachine()
    const timings = await Promise.all(
      clients.map((client, i) => client.ask({ ...step, timedFrom, first: first + i * jobs })),
    )
    const busyPercent = busySince()
    await this.#untilNone('handled', async () => {
      const answers = await Promise.all(clients.map(client => client.ask({ kind: 'handled' })))
      for (const n of answers.flatMap(({ numbers = [] }) => numbers)) missing.delete(n)
      return missing.size
    })
    const cpuMs = 1_000 * (cpuSecondsOf(pids) - cpuBefore)
    cluster.check()
    return {
      percentOfCore: (100 * cpuMs) / (performance.now() - startMs),
      busyPercent,
      behindMs: performance.now() - startMs - step.durationMs,
      microsPerJob: (1_000 * cpuMs) / (this.#added - first),
      latenciesMs: timings.flatMap(({ latenciesMs = [] }) => latenciesMs),
      memoryMb: anonymousMbOf(pids),
    }
  }

  verify(): Promise<void> {
    return this.#untilNone('completed', async () => {
      const { count = Number.NaN } = await this.#system.clients[0].ask({ kind: 'unfinished' })
      return count
    })
  }

  async #untilNone(state: string, countLeft: () => Promise<number>): Promise<void> {
    const endMs = performance.now() + lostAfterMs
    for (let left = await countLeft(); left !== 0; left = await countLeft()) {
      if (performance.now() > endMs) throw new Error(`${this.name}: ${left} jobs were not ${state}`)
      await sleep(50)
    }
  }
}
