// Notices that this broker has been without a controller for longer than an election takes. Nothing
// else shows a lost quorum: without a controller no broker is fenced and no ISR shrinks.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { noControllerRemedy } from '@klamm/protocol/cluster-health'

export interface ControllerWatchOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly voterIds: () => readonly number[]
}

/** How long elections may take, and the interval between warnings after that, in ms. */
const waitMs = { first: 5_000, next: 60_000 }

export class ControllerWatch implements Disposable {
  readonly #options: ControllerWatchOptions
  #state: 'starting' | 'elected' | 'electing' | 'lost' | 'stopped' = 'starting'
  #timer: Timer | undefined

  constructor(options: ControllerWatchOptions) {
    this.#options = options
  }

  /** The cause and the next step. Undefined while there is a controller, or soon may be. */
  get problem(): string | undefined {
    if (this.#state !== 'lost') return undefined
    const ids = this.#options.voterIds().toSorted((a, b) => a - b)
    const voters = `a majority of the voters (broker ${ids.join(', ')}) is down or out of reach`
    return `no controller is elected, because ${voters}; ${noControllerRemedy}`
  }

  /** A broker that has never had a controller is not ready anyway, and logs what it waits for. */
  controllerIs(isKnown: boolean): void {
    if (this.#state === 'stopped') return
    if (isKnown) {
      if (this.#state === 'lost') this.#options.log.info('a controller is elected again')
      this.#timer?.cancel()
      this.#state = 'elected'
    } else if (this.#state === 'elected') {
      this.#state = 'electing'
      this.#warnIn(waitMs.first)
    }
  }

  [Symbol.dispose](): void {
    this.#state = 'stopped'
    this.#timer?.cancel()
  }

  #warnIn(delayMs: number): void {
    const { clock, log } = this.#options
    this.#timer = clock.setTimer(delayMs, () => {
      this.#state = 'lost'
      log.warn('the cluster has lost its quorum: writes wait or fail', { reason: this.problem })
      this.#warnIn(waitMs.next)
    })
  }
}
