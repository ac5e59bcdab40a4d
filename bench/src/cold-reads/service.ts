// A service of three instances on the model of a volume. One adds jobs, the second works on the
// stored data, and the third is replaced.

import { closeSync, existsSync, openSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { installationOf } from '../against/systems/klamm.ts'
import type { System } from '../against/systems/system.ts'
import { Peer } from '../clients/peer.ts'
import { bundleClient } from '../queues/entrants.ts'
import type { Commands } from './instance-main.ts'
import { type Settings, Site } from './site.ts'
import { startTurn, type Turn } from './turn.ts'
import type { Source } from './volume.ts'

export const serviceWorks = ['due', 'subscription', 'replace'] as const
export type ServiceWork = (typeof serviceWorks)[number]

const [adder, worker] = [0, 1]
/** The third instance and its replacement take these indexes in turn. */
const [third, fourth] = [2, 3]
/** Of jobs, and of events. */
const storedCount = 50_000
const itemBytes = 2_000
/** The part of them that a turn handles. */
const turnShare = 0.2

export class Service implements AsyncDisposable {
  readonly #site: Site
  readonly #settings: Settings
  readonly #entry: URL
  readonly #count: number
  readonly #instances = new Map<number, Peer<object, unknown>>()

  private constructor(system: System, site: Site, settings: Settings) {
    this.#site = site
    this.#settings = settings
    this.#entry = pathToFileURL(join(installationOf(system.name), 'client/instance-main.mjs'))
    this.#count = Math.ceil(storedCount * settings.scale)
  }

  static async of(system: System, settings: Settings): Promise<Service> {
    await bundleClient(system)
    return new Service(system, await Site.open(`${system.name}-service`, settings), settings)
  }

  /** Starts the instances, and fills them unless an earlier run has. */
  async fill(): Promise<void> {
    const last = existsSync(this.#diskOf(fourth)) ? fourth : third
    await Promise.all([adder, worker, last].map(index => this.#start(index)))
    for (const index of [adder, worker]) await this.#call(index, 'open')
    await this.#site.fillOnce(() => this.#call(worker, 'fill', this.#count, itemBytes, true))
  }

  async warmUp(): Promise<void> {
    await this.#call(adder, 'startAdding', 300)
    await sleep(5_000)
    await this.#call(adder, 'stopAdding')
  }

  async turn(work: ServiceWork, source: Source): Promise<Turn> {
    const { volume } = this.#settings
    await this.#call(worker, 'fill', this.#count, itemBytes, false)
    do await sleep(1_000)
    while ((await this.#call(worker, 'delayed')) > 0)
    // What follows a turn is not measured.
    await using afterwards = new AsyncDisposableStack()
    using _source = await volume.readFrom(source, this.#site.directory)
    const end = startTurn(
      this.#site,
      volume,
      [...this.#instances.values()].map(({ pid }) => pid),
    )
    await this.#call(adder, 'startAdding', 100)
    const items = await this.#work(work, afterwards)
    const figures = { ...end(), deliveredMb: (items * itemBytes) / 1e6 }
    return { ...figures, latenciesMs: await this.#call(adder, 'stopAdding') }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const indexes = [...this.#instances.keys()]
    if (this.#settings.isKept)
      await Promise.allSettled(indexes.map(index => this.#call(index, 'close', false)))
    await Promise.all(indexes.map(index => this.#end(index)))
  }

  /** Resolves with the number of jobs and events that were handled or copied. */
  async #work(work: ServiceWork, afterwards: AsyncDisposableStack): Promise<number> {
    if (work === 'replace') {
      const [old, next] = this.#instances.has(third) ? [third, fourth] : [fourth, third]
      await this.#start(next)
      await this.#call(old, 'close', true)
      afterwards.defer(async () => {
        await this.#end(old)
        rmSync(this.#diskOf(old), { recursive: true })
      })
      return 2 * this.#count
    }
    const count = Math.ceil(turnShare * this.#count)
    if (work === 'due') await this.#call(worker, 'runJobs', count)
    else {
      const name = `s${Date.now()}`
      await this.#call(worker, 'subscribe', name, count)
      afterwards.defer(() => this.#call(worker, 'unsubscribe', name))
    }
    return count
  }

  #start(index: number): Promise<void> {
    const { directory, firstPort } = this.#site
    const { volume, nodeFlags } = this.#settings
    const log = openSync(this.#site.log, 'a')
    const options = { cwd: directory, env: volume.env, execArgv: [...nodeFlags] }
    const peer = new Peer(this.#entry, [], { ...options, stdio: ['ignore', log, log, 'ipc'] })
    this.#instances.set(index, peer)
    closeSync(log)
    const addresses = [adder, worker, third, fourth].map(i => `127.0.0.1:${firstPort + i}`)
    return this.#call(index, 'start', addresses, { index, directory })
  }

  async #end(index: number): Promise<void> {
    await this.#instances.get(index)?.[Symbol.asyncDispose]()
    this.#instances.delete(index)
  }

  #diskOf(index: number): string {
    return join(this.#site.directory, `instance-${index}`)
  }

  #call<N extends keyof Commands>(index: number, name: N, ...args: Parameters<Commands[N]>) {
    return this.#instances.get(index)?.ask({ name, args }) as ReturnType<Commands[N]>
  }
}
