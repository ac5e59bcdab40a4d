// The latency of a trickle of adds to a queue with a million jobs, beside each kind of background
// work. CPU time and written bytes show how much work there was.

import { readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { cpuSecondsOf, writtenBytesOf } from '../../processes.ts'
import type { Entrant } from '../entrants.ts'
import { type Figure, figuresOf, type Plan, type Row } from '../figures.ts'
import { firstInstances, Service } from './service.ts'

const addsPerSecond = 100
const updatesPerSecond = 100
const timeoutMs = 300_000

/** Leaves out the systems that are not Klamm. */
export async function measureBackground(
  entrants: readonly Entrant[],
  plan: Plan,
): Promise<Figure[]> {
  const figures: Figure[] = []
  for (const { name, server } of entrants.filter(({ client }) => client === 'klamm')) {
    await using service = await Service.of(server)
    figures.push(...(await new Run(name, service, plan).all()))
  }
  return figures
}

class Run {
  readonly #name: string
  readonly #service: Service
  readonly #jobs: number
  readonly #windowMs: number
  readonly #figures: Figure[] = []
  /** The instance that adds the trickle, the one that starts the work, and a follower. */
  #roles = { adder: 0, operator: 1, follower: 2 }

  constructor(name: string, service: Service, { scale, isQuick }: Plan) {
    this.#name = name
    this.#service = service
    this.#jobs = 10 * Math.ceil(100_000 * scale)
    this.#windowMs = isQuick ? 2_000 : 6_000
  }

  async all(): Promise<Figure[]> {
    const [service, jobs] = [this.#service, this.#jobs]
    const { directory } = service.site
    const [kept, delayed] = [(2 * jobs) / 10, (8 * jobs) / 10]
    await this.#start()
    await service.call(0, 'fill', 0, kept, 'delayed')
    await service.call(0, 'fill', kept, delayed, 'delayed', 'leaving')
    await service.call(0, 'fill', delayed, jobs, 'completed')
    await sleep(this.#windowMs)
    await this.#beside('nothing')
    await this.#beside('a search', service.call(this.#roles.operator, 'search'))
    await service.call(this.#roles.operator, 'startUpdating', updatesPerSecond, kept)
    await this.#beside('checkpoints of random updates')
    await service.call(this.#roles.operator, 'stop')
    // A broker scrubs its logs when it has started.
    await service.stop(firstInstances)
    await this.#start(pathToFileURL(join(directory, 'backup')).href)
    await this.#beside('a first backup and scrubbing')
    await service.stop(firstInstances)
    await this.#start()
    await this.#beside('scrubbing')
    const { operator, follower } = this.#roles
    await service.stop([follower])
    removeTables(join(directory, `instance-${follower}`))
    await service.start([follower])
    await this.#beside("rebuilding a follower's table")
    await service.start([3])
    await this.#beside(
      'a copy to a new instance',
      until(() => service.call(3, 'isReady')),
    )
    await service.stop([3])
    await service.call(operator, 'open', 0)
    await this.#beside(
      'trimming',
      until(async () => (await service.call(operator, 'counts')).completed === 0),
    )
    await this.#beside('a bulk removal', service.call(operator, 'drain', 'leaving'))
    await this.#beside('reclaiming')
    const left = (await service.call(operator, 'counts')).delayed
    if (left !== kept) throw new Error(`${this.#name}: ${left} jobs are left, not ${kept}`)
    return this.#figures
  }

  async #start(backup?: string): Promise<void> {
    const service = this.#service
    await service.start(firstInstances, backup === undefined ? {} : { backup })
    for (const index of firstInstances) await service.call(index, 'open', this.#jobs)
    for (const index of firstInstances) {
      await service.call(index, 'counts')
      if (!(await service.call(index, 'leads'))) continue
      this.#roles = { operator: index, adder: (index + 1) % 3, follower: (index + 2) % 3 }
    }
    // The first calls run cold code.
    const { adder } = this.#roles
    await service.call(adder, 'startAdding', 5 * addsPerSecond)
    await sleep(this.#windowMs / 3)
    await service.call(adder, 'stop')
  }

  /** Measures for the length of the window, or until the work ends, and then lets it end. */
  async #beside(what: string, work?: Promise<unknown>): Promise<void> {
    const [service, { adder }] = [this.#service, this.#roles]
    const { pids } = service
    const [startMs, cpu, written] = [performance.now(), cpuSecondsOf(pids), writtenBytesOf(pids)]
    await service.call(adder, 'startAdding', addsPerSecond)
    await Promise.race([sleep(this.#windowMs), ...(work ? [work] : [])])
    await service.call(adder, 'stop')
    const seconds = (performance.now() - startMs) / 1_000
    const row = (title: string): Row => ({ title: `beside ${what}: ${title}`, better: 'less' })
    const measured = figuresOf(this.#name, 0, [
      [{ ...row('p99 of add, ms'), percentile: 99 }, await service.call(adder, 'take', 'add')],
      [row('CPU, % of a core'), (100 * (cpuSecondsOf(pids) - cpu)) / seconds],
      [row('written, MB/s'), (writtenBytesOf(pids) - written) / 1e6 / seconds],
    ])
    this.#figures.push(...measured)
    await work
    console.error(`background: ${what} of ${this.#name} done at ${Math.round(process.uptime())} s`)
  }
}

function removeTables(directory: string): void {
  const all = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const tables = all.filter(path => basename(path).startsWith('jobs-'))
  if (tables.length === 0) throw new Error(`${directory} has no file of job tables`)
  for (const path of tables) rmSync(join(directory, path), { recursive: true })
}

async function until(isDone: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + timeoutMs; !(await isDone()); await sleep(500)) {
    if (performance.now() > endMs) throw new Error(`timed out waiting for ${isDone}`)
  }
}
