// Tells a queue's leader which workers and listeners this process has. The leader keeps them only
// in memory, and forgets them when the connection closes or no report comes.

import type { Timer } from '@klamm/base/env'
import { type BullmqClient, bullmqLimits } from '@klamm/protocol/bullmq'
import type { ClientCore } from '../core.ts'
import { randomId } from '../queue/payloads/records.ts'
import type { Leaders } from '../queue/store/leaders.ts'

export class Presence {
  readonly #core: ClientCore
  readonly #process: string
  readonly #clients = new Set<BullmqClient>()
  #leaders: Leaders | undefined
  #subscription: Disposable | undefined
  #timer: Timer | undefined
  #sending: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined

  constructor(core: ClientCore) {
    this.#core = core
    this.#process = randomId(core.env.random, 16)
  }

  /** Call when the queue has been opened or left. */
  use(leaders: Leaders | undefined): void {
    this.#subscription?.[Symbol.dispose]()
    this.#timer?.cancel()
    this.#leaders = leaders
    const renew = (): void => void (this.#clients.size > 0 && this.#report())
    this.#subscription = leaders?.onChange(renew)
    renew()
  }

  /** This one and the next never reject. */
  add(client: BullmqClient): Promise<void> {
    this.#clients.add(client)
    return this.#report()
  }

  remove(client: BullmqClient): Promise<void> {
    return this.#clients.delete(client) ? this.#report() : Promise.resolve()
  }

  /** One report is on its way at a time, so that an older one cannot replace a newer one. */
  #report(): Promise<void> {
    this.#next ??= this.#sending.then(() => {
      this.#next = undefined
      this.#sending = this.#send()
      return this.#sending
    })
    return this.#next
  }

  async #send(): Promise<void> {
    const leaders = this.#leaders
    this.#timer?.cancel()
    if (leaders === undefined) return
    const wait = { for: 'present', process: this.#process, clients: [...this.#clients] } as const
    // Only lists of the workers depend on it, and the next report repeats it.
    await leaders.query(0, { op: 'bullmqWait', wait }).catch(() => {})
    const { env, scope } = this.#core
    if (this.#clients.size === 0 || this.#leaders === undefined || scope.signal.aborted) return
    this.#timer = env.clock.setTimer(bullmqLimits.presenceMs / 3, () => void this.#report())
  }
}
