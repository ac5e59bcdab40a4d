// A host whose processes share a data directory, in virtual time. It starts processes, and sends
// them signals, exits, kills and lost directories, also right after any event.

import { assert, type Random, seededRandom } from '@klamm/base'
import type { Facts } from '../events.ts'
import { Lifecycle } from '../lifecycle.ts'
import { faults, SimulatedProcess } from './process.ts'

/** Longer than all limits of a `close` together, in ms. */
const settleMs = 300_000

export class Host {
  readonly random: Random
  readonly create: (facts: Facts) => Lifecycle
  readonly isDevelopment: boolean
  readonly processes: SimulatedProcess[] = []
  /** Each fault with the role, and with the phase, in which it has struck. */
  readonly struck = new Set<string>()
  nowMs = 0
  owner: SimulatedProcess | undefined
  hasFaults = true
  readonly #tasks: { atMs: number; run: () => void }[] = []

  constructor(seed: number, create = (facts: Facts) => new Lifecycle(facts)) {
    this.random = seededRandom(seed)
    this.create = create
    this.isDevelopment = this.random.chance(0.2)
  }

  after(ms: number, run: () => void): void {
    const atMs = this.nowMs + Math.max(0, ms)
    this.#tasks.splice(this.#tasks.findLastIndex(each => each.atMs <= atMs) + 1, 0, { atMs, run })
  }

  /** Throws if an invariant breaks. */
  run(): this {
    const { random, processes } = this
    const spanMs = random.pick([500, 5_000, 60_000])
    const start = (): void => void processes.push(new SimulatedProcess(this, processes.length))
    start()
    for (let i = random.below(5); i > 0; i--) this.after(random.below(spanMs), start)
    for (let i = random.below(8); i > 0; i--) {
      const fault = random.chance(0.5) ? 'signal' : random.pick(faults)
      this.after(random.below(spanMs), () => random.pick(processes).strike(fault))
    }
    this.#runFor(spanMs + 30_000)
    this.hasFaults = false
    this.#runFor(settleMs)
    for (const each of processes.filter(({ isAlive }) => isAlive)) {
      each.checker.checkSettled()
      const isServed = this.owner === each || each.link !== undefined
      assert(isServed || !each.needsBroker, 'SVC-2: a running process has no broker')
    }
    return this
  }

  #runFor(ms: number): void {
    const endMs = this.nowMs + ms
    for (let task = this.#tasks[0]; task && task.atMs <= endMs; task = this.#tasks[0]) {
      this.#tasks.shift()
      this.nowMs = task.atMs
      task.run()
    }
    this.nowMs = endMs
  }
}
