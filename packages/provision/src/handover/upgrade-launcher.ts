// Starts and stops brokers during a rolling upgrade, when two supervisor processes are running.
// This code runs in the new supervisor.
// - A broker that still runs the old version is controlled by sending requests to the old
//   supervisor.
// - Once that broker has stopped, its next start uses the new version.
// - If that start fails, the old supervisor is asked to start the broker with the old version.

import { type Clock, TimeoutError, waitAtMost } from '@klamm/base/env'
import type { Launcher, NodeEvents, NodeHandle } from '@klamm/cluster/internal/launch/launcher'
import type { NodeOptions } from '@klamm/node/run/node-options'
import type { ProcessStarter } from './broker-processes.ts'
import type {
  BrokerCommand,
  Channel,
  FromNew,
  FromOld,
  HandedOverBroker,
} from './handover-protocol.ts'

/** A broker that is not ready after this many ms counts as having failed to start. */
const readyTimeoutMs = 600_000

/**
 * Which supervisor makes the next attempt to start a stopped broker: `ours` is the new supervisor
 * (this process), and `theirs` is the old one.
 */
type NextStarter = 'ours' | 'theirs'

export class UpgradeLauncher implements ProcessStarter {
  readonly clients: Launcher['clients']
  readonly socketDirectory: string
  readonly #launcher: ProcessStarter
  readonly #old: Channel<FromNew, FromOld>
  readonly #clock: Clock
  /** The ports of the brokers that still run under the old supervisor, by broker id. */
  readonly #running = new Map<number, readonly number[]>()
  readonly #nextStarters = new Map<number, NextStarter>()
  readonly #events = new Map<number, NodeEvents>()
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  #nextId = 1
  #isDisconnected = false

  constructor(
    launcher: ProcessStarter,
    old: Channel<FromNew, FromOld>,
    brokers: readonly Pick<HandedOverBroker, 'brokerId' | 'ports'>[],
    clock: Clock,
  ) {
    this.#clock = clock
    this.#launcher = launcher
    this.clients = launcher.clients
    this.socketDirectory = launcher.socketDirectory
    this.#old = old
    for (const { brokerId, ports } of brokers) this.#running.set(brokerId, ports)
    old.listen(
      message => this.#onMessage(message),
      () => this.#onDisconnect(),
    )
  }

  async launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const { brokerId } = options
    const ports = this.#running.get(brokerId) ?? (await this.#startedByOld(brokerId))
    if (ports !== undefined) return this.#handle(brokerId, ports, events)
    if (!this.#nextStarters.has(brokerId)) return this.#launcher.launch(options, events)
    try {
      const node = await this.#launchUntilReady(options, events)
      this.#nextStarters.delete(brokerId)
      return node
    } catch (error) {
      this.#nextStarters.set(brokerId, 'theirs')
      throw error
    }
  }

  /**
   * Launches the broker with the new Klamm version and waits until it is ready. Kills the broker if
   * it fails to become ready.
   */
  async #launchUntilReady(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const node = await this.#launcher.launch(options, events)
    try {
      await waitAtMost(node.ready(), this.#clock, readyTimeoutMs, () => {
        const problem = `did not become ready within ${readyTimeoutMs} ms`
        throw new TimeoutError(`broker ${options.brokerId} ${problem}`)
      })
      return node
    } catch (error) {
      await node.kill()
      throw error
    }
  }

  /** If the old supervisor has no brokers left, disconnects to let the old supervisor exit. */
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
    if (this.#nextStarters.get(brokerId) !== 'theirs') return undefined
    // The broker failed to start with the new version, so ask the old supervisor to start it with
    // the old version. If that fails too, the next attempt uses the new version again.
    this.#nextStarters.set(brokerId, 'ours')
    const ports = (await this.#requestFromOld(brokerId, 'launch')) as readonly number[]
    this.#running.set(brokerId, ports)
    return ports
  }

  #handle(brokerId: number, ports: readonly number[], events: NodeEvents): NodeHandle {
    this.#events.set(brokerId, events)
    const end = async (wish: 'stop' | 'kill', how?: string): Promise<void> => {
      if (!this.#running.has(brokerId)) return
      this.#ended(brokerId)
      await this.#requestFromOld(brokerId, wish, how)
    }
    return {
      brokerId,
      ports,
      ready: async () => void (await this.#requestFromOld(brokerId, 'ready')),
      stop: how => end('stop', how),
      kill: () => end('kill'),
      report: () => this.#requestFromOld(brokerId, 'report') as ReturnType<NodeHandle['report']>,
      setFaults: async faults => void (await this.#requestFromOld(brokerId, 'setFaults', faults)),
      pause: () => void this.#requestFromOld(brokerId, 'pause').catch(() => undefined),
      resume: () => void this.#requestFromOld(brokerId, 'resume').catch(() => undefined),
    }
  }

  #ended(brokerId: number): void {
    this.#running.delete(brokerId)
    this.#nextStarters.set(brokerId, 'ours')
  }

  #requestFromOld(brokerId: number, wish: BrokerCommand, argument?: unknown): Promise<unknown> {
    if (this.#isDisconnected) return Promise.reject(supervisorExited())
    const id = this.#nextId++
    const answer = Promise.withResolvers<unknown>()
    this.#pending.set(id, answer)
    this.#old.send({ kind: 'ask', id, brokerId, wish, argument })
    return answer.promise
  }

  #onMessage(message: FromOld): void {
    if (message.kind === 'answer') {
      const answer = this.#pending.get(message.id)
      this.#pending.delete(message.id)
      if (message.error === undefined) answer?.resolve(message.value)
      else answer?.reject(new Error(message.error))
    } else if (message.kind === 'broke') this.#onCrash(message.brokerId, new Error(message.error))
  }

  #onCrash(brokerId: number, error: Error): void {
    if (!this.#running.has(brokerId)) return
    this.#ended(brokerId)
    this.#events.get(brokerId)?.onFailure(brokerId, error)
  }

  /**
   * Handles a disconnect of the old supervisor. Its brokers shut down with it, and the new
   * supervisor restarts them.
   */
  #onDisconnect(): void {
    this.#isDisconnected = true
    for (const answer of this.#pending.values()) answer.reject(supervisorExited())
    this.#pending.clear()
    for (const brokerId of [...this.#running.keys()]) this.#onCrash(brokerId, supervisorExited())
  }
}

function supervisorExited(): Error {
  return new Error('the supervisor of the previous version has exited')
}
