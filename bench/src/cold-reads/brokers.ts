// Three brokers on the model of a volume. Those with a process of their own can be killed and
// started again.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Admin, Kafka } from '@klamm/client'
import type { ClusterPlan, Command, System } from '../against/systems/system.ts'
import { type Settings, Site } from './site.ts'

export const brokerIds: readonly number[] = [1, 2, 3]

/** The last brokers of a cluster may wait for a quorum that has gone. */
const shutdownMs = 15_000

export class Brokers implements AsyncDisposable {
  readonly site: Site
  readonly settings: Settings
  readonly kafka: Kafka
  readonly admin: Admin
  readonly #plan: ClusterPlan
  readonly #processes = new Map<number, ChildProcess>()

  private constructor(site: Site, plan: ClusterPlan, settings: Settings) {
    this.site = site
    this.settings = settings
    this.#plan = plan
    this.kafka = new Kafka({ brokers: plan.bootstrapServers, logger: 'error' })
    this.admin = this.kafka.admin()
  }

  /** Resolves before the brokers serve requests. */
  static async start(system: System, settings: Settings, data = 'topics'): Promise<Brokers> {
    const site = await Site.open(`${system.name}-${data}`, settings)
    const plan = await system.plan({ brokers: 3, durability: 'os' }, site.directory, site.firstPort)
    const brokers = new Brokers(site, plan, settings)
    process.prependOnceListener('exit', () => {
      for (const child of brokers.#processes.values()) child.kill('SIGKILL')
    })
    for (const id of brokerIds.slice(0, plan.commands.length)) brokers.launch(id)
    return brokers
  }

  get bootstrap(): string {
    return this.#plan.bootstrapServers.join()
  }

  /** Without the brokers that are stopped. */
  pids(ids = brokerIds): number[] {
    return ids.flatMap(id => this.#processes.get(id)?.pid ?? [])
  }

  launch(id: number): void {
    const { file, args } = this.#plan.commands[id - 1] as Command
    const { nodeFlags, volume } = this.settings
    const flags = file === process.execPath ? nodeFlags : []
    const log = openSync(this.site.log, 'a')
    const where = { cwd: this.site.directory, env: volume.env }
    const child = spawn(file, [...flags, ...args], { ...where, stdio: ['ignore', log, log] })
    this.#processes.set(id, child)
    closeSync(log)
  }

  async stop(id: number, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#processes.get(id)
    if (child?.kill(signal)) {
      using _limit = setTimeout(() => child.kill('SIGKILL'), shutdownMs)
      await once(child, 'exit')
    }
    this.#processes.delete(id)
  }

  /** Throws if a broker has exited by itself. */
  check(): void {
    for (const [id, { exitCode, signalCode }] of this.#processes) {
      if (exitCode === null && signalCode === null) continue
      const said = readFileSync(this.site.log, 'utf8').slice(-2_000)
      throw new Error(`broker ${id} exited (${signalCode ?? exitCode}): ${said}`)
    }
  }

  /** Polls `holds`, whose errors count as false. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + 180_000 * Math.max(1, this.settings.scale)
    for (; ; await sleep(250)) {
      this.check()
      const cause = await holds().catch((error: unknown) => error)
      if (cause === true) return
      if (performance.now() > endMs) throw new Error(`timed out waiting for ${what}`, { cause })
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin[Symbol.asyncDispose]()
    const signal = this.settings.isKept ? 'SIGTERM' : 'SIGKILL'
    await Promise.all(brokerIds.map(id => this.stop(id, signal)))
  }
}
