// The processes of a service that embeds Klamm.

import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { installationOf } from '../../against/systems/klamm.ts'
import { RunningCluster } from '../../against/systems/running.ts'
import type { System } from '../../against/systems/system.ts'
import { Peer } from '../../clients/peer.ts'
import { embeddedServer } from '../entrants.ts'
import type { FurtherOptions } from '../klamm-embedded.ts'
import type { Commands } from './service-main.ts'

export const firstInstances: readonly number[] = [0, 1, 2]

export class Service implements AsyncDisposable {
  /** It has the ports and the directory, but no process. */
  readonly site: RunningCluster
  readonly #entry: URL
  readonly #instances = new Map<number, Peer<object, unknown>>()

  private constructor(site: RunningCluster, server: System) {
    this.site = site
    this.#entry = pathToFileURL(join(installationOf(server.name), 'client/service-main.mjs'))
  }

  static async of(server: System): Promise<Service> {
    const shape = { brokers: 3, durability: 'fsync' } as const
    const site = await RunningCluster.start(
      embeddedServer(server, firstInstances.length),
      shape,
      randomInt(22_000, 30_000),
    )
    return new Service(site, server)
  }

  get pids(): number[] {
    return [...this.#instances.values()].map(({ pid }) => pid)
  }

  /** An instance takes one call at a time. */
  call<N extends keyof Commands>(index: number, name: N, ...args: Parameters<Commands[N]>) {
    return this.#instances.get(index)?.ask({ name, args }) as ReturnType<Commands[N]>
  }

  async start(indexes: readonly number[], options: FurtherOptions = {}): Promise<void> {
    const { bootstrapServers, directory } = this.site
    for (const index of indexes) this.#instances.set(index, new Peer(this.#entry, []))
    await Promise.all(
      indexes.map(index =>
        this.call(index, 'start', bootstrapServers, { index, directory }, options),
      ),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#instances.values()].map(each => each[Symbol.asyncDispose]()))
    await this.site[Symbol.asyncDispose]()
  }
}
