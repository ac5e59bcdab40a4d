// Starts the brokers of a cluster that a supervisor of another version has had so far. Those that
// run are as if they had been started here; whoever is stopped is started by this version from then
// on. One that this version cannot start runs on as it was, with the old one.

import { type Clock, TimeoutError } from '@klamm/base/env'
import type { Launcher, NodeEvents, NodeHandle } from '../launcher.ts'
import type { NodeOptions } from '../node-options.ts'
import type { ProcessStarter } from './keeper.ts'
import type { FromNew, FromOld, Inherited, Line, Wish } from './succession.ts'

/** What starts and does not serve after so long is as bad as what does not start, in ms. */
const servingLimitMs = 600_000

/** Whose turn it is to start a broker that does not run. */
type Turn = 'ours' | 'theirs'

export class Heir implements ProcessStarter {
  readonly clients: Launcher['clients']
  readonly socketDirectory: string
  readonly #launcher: ProcessStarter
  readonly #old: Line<FromNew, FromOld>
  readonly #clock: Clock
  /** Brokers that the old one has, with their ports. */
  readonly #running = new Map<number, readonly number[]>()
  readonly #turns = new Map<number, Turn>()
  readonly #events = new Map<number, NodeEvents>()
  readonly #asked = new Map<number, PromiseWithResolvers<unknown>>()
  #nextId = 1
  #isAlone = false

  constructor(
    launcher: ProcessStarter,
    old: Line<FromNew, FromOld>,
    brokers: readonly Pick<Inherited, 'brokerId' | 'ports'>[],
    clock: Clock,
  ) {
    this.#clock = clock
    this.#launcher = launcher
    this.clients = launcher.clients
    this.socketDirectory = launcher.socketDirectory
    this.#old = old
    for (const { brokerId, ports } of brokers) this.#running.set(brokerId, ports)
    old.listen(
      message => this.#heard(message),
      () => this.#left(),
    )
  }

  async launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const { brokerId } = options
    const ports = this.#running.get(brokerId) ?? (await this.#startedByOld(brokerId))
    if (ports !== undefined) return this.#handle(brokerId, ports, events)
    if (!this.#turns.has(brokerId)) return this.#launcher.launch(options, events)
    try {
      const node = await this.#proven(options, events)
      this.#turns.delete(brokerId)
      return node
    } catch (error) {
      this.#turns.set(brokerId, 'theirs')
      throw error
    }
  }

  /** Of our version, and it serves. */
  async #proven(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const node = await this.#launcher.launch(options, events)
    const late = Promise.withResolvers<never>()
    const timer = this.#clock.setTimer(servingLimitMs, () => {
      late.reject(new TimeoutError(`broker ${options.brokerId} does not come to serve`))
    })
    try {
      await Promise.race([node.ready(), late.promise])
      return node
    } catch (error) {
      await node.kill()
      throw error
    } finally {
      timer.cancel()
    }
  }

  /** Lets the old one end, when it has no broker any more. */
  release(): void {
    if (this.#running.size === 0) this.#old.end()
  }

  disown(): Promise<void> {
    return this.#launcher.disown()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#old.end()
    await this.#launcher[Symbol.asyncDispose]()
  }

  async #startedByOld(brokerId: number): Promise<readonly number[] | undefined> {
    if (this.#turns.get(brokerId) !== 'theirs') return undefined
    // If they cannot either, we try again.
    this.#turns.set(brokerId, 'ours')
    const ports = (await this.#ask(brokerId, 'launch')) as readonly number[]
    this.#running.set(brokerId, ports)
    return ports
  }

  #handle(brokerId: number, ports: readonly number[], events: NodeEvents): NodeHandle {
    this.#events.set(brokerId, events)
    const end = async (wish: 'stop' | 'kill', how?: string): Promise<void> => {
      if (!this.#running.has(brokerId)) return
      this.#ended(brokerId)
      await this.#ask(brokerId, wish, how)
    }
    return {
      brokerId,
      ports,
      ready: async () => void (await this.#ask(brokerId, 'ready')),
      stop: how => end('stop', how),
      kill: () => end('kill'),
      report: () => this.#ask(brokerId, 'report') as ReturnType<NodeHandle['report']>,
      setFaults: async faults => void (await this.#ask(brokerId, 'setFaults', faults)),
      pause: () => void this.#ask(brokerId, 'pause').catch(() => undefined),
      resume: () => void this.#ask(brokerId, 'resume').catch(() => undefined),
    }
  }

  #ended(brokerId: number): void {
    this.#running.delete(brokerId)
    this.#turns.set(brokerId, 'ours')
  }

  #ask(brokerId: number, wish: Wish, argument?: unknown): Promise<unknown> {
    if (this.#isAlone) return Promise.reject(gone())
    const id = this.#nextId++
    const answer = Promise.withResolvers<unknown>()
    this.#asked.set(id, answer)
    this.#old.say({ kind: 'ask', id, brokerId, wish, argument })
    return answer.promise
  }

  #heard(message: FromOld): void {
    if (message.kind === 'answer') {
      const answer = this.#asked.get(message.id)
      this.#asked.delete(message.id)
      if (message.error === undefined) answer?.resolve(message.value)
      else answer?.reject(new Error(message.error))
    } else if (message.kind === 'broke') this.#broke(message.brokerId, new Error(message.error))
  }

  #broke(brokerId: number, error: Error): void {
    if (!this.#running.has(brokerId)) return
    this.#ended(brokerId)
    this.#events.get(brokerId)?.onFailure(brokerId, error)
  }

  /** Its brokers end with it, in order, and are started here. */
  #left(): void {
    this.#isAlone = true
    for (const answer of this.#asked.values()) answer.reject(gone())
    this.#asked.clear()
    for (const brokerId of [...this.#running.keys()]) this.#broke(brokerId, gone())
  }
}

function gone(): Error {
  return new Error('the process of the other version has ended')
}
