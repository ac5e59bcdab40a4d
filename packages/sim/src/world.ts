// A simulated world: machines with disks and clocks, and a network between them, all determined by
// one seed. The real broker and client code runs in this world, using the `Env` that
// `SimNode.start` returns.

import { assert, BufferPool, type Random, seededRandom } from '@klamm/base'
import type { Env, ProcessInfo } from '@klamm/base/env'
import { SimClock, type WallClock, wallMsOf } from './clock.ts'
import { type DiskOptions, SimDisk } from './disk.ts'
import { type Around, Gate } from './gate.ts'
import { type LogLevel, SimLogger } from './logger.ts'
import { type CrashKind, SimNetwork, type SimNetworkOptions } from './network.ts'
import { Scheduler } from './scheduler.ts'
import { seededSecrets } from './secrets.ts'
import { SimStorage } from './storage.ts'
import { Trace, type TraceOptions } from './trace.ts'

export interface SimWorldOptions {
  readonly seed: number | string
  readonly trace?: TraceOptions
  readonly network?: SimNetworkOptions
  /** Disk options for new nodes. */
  readonly disk?: Partial<DiskOptions>
  /** The minimum level of log lines recorded in the trace. Default: `info`. */
  readonly logLevel?: LogLevel
}

/** Even a small request takes the path of a large one. As in a real pool, memory is dirty. */
const buffers = {
  minBytes: 128,
  maxSpareBytes: 256 * 1024,
  allocate: (byteLength: number) => new Uint8Array(byteLength).fill(0xa5).buffer,
}

export class SimWorld {
  readonly seed: number | string
  readonly scheduler = new Scheduler()
  readonly trace: Trace
  readonly network: SimNetwork
  readonly logLevel: LogLevel
  readonly #random: Random
  readonly #disk: Partial<DiskOptions>
  readonly #nodes = new Map<string, SimNode>()

  constructor(options: SimWorldOptions) {
    this.seed = options.seed
    this.logLevel = options.logLevel ?? 'info'
    this.trace = new Trace(options.trace)
    this.#random = seededRandom(options.seed)
    this.#disk = options.disk ?? {}
    const random = this.random('net')
    this.network = new SimNetwork(this.scheduler, random, this.trace, options.network)
  }

  /**
   * Returns an independent random number generator for a name such as `faults` or `workload`.
   * Drawing from one generator never affects another. A failing run can therefore be reduced to a
   * smaller test case, for example by removing faults, without changing the other random sequences.
   */
  random(name: string): Random {
    return this.#random.fork(name)
  }

  /** Returns the named machine, creating it on first use. It is down until started. */
  node(name: string): SimNode {
    return this.#nodes.getOrInsertComputed(
      name,
      () => new SimNode(this, name, this.random(`node/${name}`), this.#disk),
    )
  }

  get nodes(): readonly SimNode[] {
    return [...this.#nodes.values()]
  }
}

export class SimNode {
  readonly name: string
  readonly disk: SimDisk
  readonly #world: SimWorld
  readonly #random: Random
  readonly #wall: WallClock = { offsetMs: 0 }
  #gate: Gate | undefined
  #incarnation = 0
  /** @private The pool of the latest process. */
  buffers: BufferPool | undefined

  constructor(world: SimWorld, name: string, random: Random, disk: Partial<DiskOptions>) {
    this.name = name
    this.#world = world
    this.#random = random
    this.disk = new SimDisk(world.scheduler, world.random(`disk/${name}`), disk)
  }

  /** Whether a process runs on the machine. */
  get isUp(): boolean {
    return this.#gate !== undefined
  }

  /**
   * The number of events that have been delivered to the machine's current process. If this number
   * is unchanged, the state of the process is unchanged too.
   */
  get entryCount(): number {
    return this.#gate?.entryCount ?? 0
  }

  /** The number of processes started on this machine. */
  get incarnation(): number {
    return this.#incarnation
  }

  /** Starts a process and returns the Env for its broker or client. The machine must be down. */
  start(around?: Around): Env & { readonly process: ProcessInfo } {
    assert(this.#gate === undefined, 'cannot start a node that is already up', () => this.name)
    const { scheduler, network, logLevel } = this.#world
    const gate = new Gate(scheduler, around)
    this.#gate = gate
    this.#incarnation += 1
    this.#record('start', `${this.#incarnation}`)
    // Ignore events from a process that has been killed or stopped.
    const record = (kind: string, detail: string): void => {
      if (gate.isAlive) this.#record(kind, detail)
    }
    const self = { name: this.name, gate }
    const random = this.#random.fork(`${this.#incarnation}`)
    const startMs = scheduler.nowMs
    this.buffers = new BufferPool(buffers)
    return {
      process: { id: `${this.name}:${this.#incarnation}`, ageMs: () => scheduler.nowMs - startMs },
      clock: new SimClock(scheduler, gate, this.#wall),
      random,
      secrets: seededSecrets(random.fork('secrets')),
      network: network.attach(self, 'client'),
      peers: network.attach(self, 'peer'),
      storage: new SimStorage(this.disk, gate, record),
      log: new SimLogger(record, logLevel),
      buffers: this.buffers,
    }
  }

  /**
   * Kills the process or cuts the machine's power, immediately. Does nothing if the node is down.
   */
  crash(kind: CrashKind = 'process'): void {
    if (this.#gate === undefined) return
    this.#record('crash', kind)
    this.#gate.kill()
    this.#gate = undefined
    this.#world.network.nodeDied(this.name, kind)
    this.disk.crashed(kind)
  }

  /** Ends the process after a graceful shutdown. */
  stop(): void {
    if (this.#gate === undefined) return
    this.#record('stop', '')
    this.#gate.kill()
    this.#gate = undefined
    this.#world.network.nodeDied(this.name, 'process')
  }

  /**
   * Pauses the process, as with SIGSTOP. Events that become due meanwhile are delivered afterwards.
   */
  freeze(durationMs: number): void {
    this.#record('freeze', `${durationMs}`)
    this.#gate?.freeze(durationMs)
  }

  /** Resumes the process if it is frozen. */
  wake(): void {
    this.#gate?.wake()
  }

  /** The machine's wall-clock time. */
  get wallMs(): number {
    return wallMsOf(this.#world.scheduler, this.#wall)
  }

  /** Sets the skew of the machine's wall clock, in ms. */
  setWallOffset(offsetMs: number): void {
    this.#record('wall', `${offsetMs}`)
    this.#wall.offsetMs = offsetMs
  }

  #record(kind: string, detail: string): void {
    this.#world.trace.event(this.#world.scheduler.nowMs, this.name, kind, detail)
  }
}
