// Injects the planned faults into individual clients: lost connections, unreachable brokers and
// pauses. Broker faults are in nemesis.ts.

import type { SimWorld } from '@klamm/sim'
import type { ClientFault } from './faults.ts'

/** A simulated machine that runs a client program. */
export interface ClientMachine {
  readonly name: string
  /** Pauses the machine for `durationMs`. */
  freeze(durationMs: number): void
  /** Resumes the machine if it is paused. */
  wake(): void
}

export interface ClientNemesisOptions {
  readonly world: SimWorld
  readonly clients: readonly ClientMachine[]
  readonly brokers: readonly string[]
  readonly faults: readonly ClientFault[]
}

export class ClientNemesis {
  readonly #options: ClientNemesisOptions
  #isStopped = false

  constructor(options: ClientNemesisOptions) {
    this.#options = options
  }

  /** `admits` can veto each fault when it is due. */
  start(admits?: (index: number, fault: ClientFault) => boolean | undefined): void {
    const { world, faults } = this.#options
    for (const [i, fault] of faults.entries()) {
      world.scheduler.after(fault.atMs, () => {
        if (!this.#isStopped && admits?.(i, fault) !== false) this.#inject(fault)
      })
    }
  }

  /** Stops injecting faults. Blocked links stay blocked until the caller heals the network. */
  stop(): void {
    this.#isStopped = true
    for (const client of this.#options.clients) client.wake()
  }

  #inject({ kind, client: name, broker: brokerId, durationMs }: ClientFault): void {
    const { world, clients, brokers } = this.#options
    const { scheduler, network, trace } = world
    const broker = `broker-${brokerId}`
    trace.event(scheduler.nowMs, 'nemesis', kind, `${name} ${broker}`)
    switch (kind) {
      case 'cut':
        network.cut(name, broker)
        break
      case 'block':
        this.#block(name, [broker], durationMs)
        break
      case 'isolate':
        this.#block(name, brokers, durationMs)
        break
      case 'clog':
        network.clog(name, broker, durationMs)
        break
      case 'freeze':
        clients.find(client => client.name === name)?.freeze(durationMs)
        break
    }
  }

  #block(client: string, brokers: readonly string[], durationMs: number): void {
    const { scheduler, network } = this.#options.world
    for (const broker of brokers) network.block(client, broker)
    scheduler.after(durationMs, () => {
      for (const broker of brokers) network.unblock(client, broker)
    })
  }
}
