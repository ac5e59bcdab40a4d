// Warns of a handler that blocks its partition. KafkaJS loses its membership then, and logs that.
// Here the heartbeats go on in the background, so nothing else would show it.

import { LogThrottle } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import type { ActiveBatch } from './active-batch.ts'

const stuckMs = 60_000
const warningIntervalMs = 300_000

export class StuckHandlers {
  readonly #core: ClientCore
  readonly #warnings: LogThrottle

  constructor(core: ClientCore) {
    this.#core = core
    this.#warnings = new LogThrottle(core.env.clock, warningIntervalMs)
  }

  /** Call the result when the handler has ended. */
  watch(work: ActiveBatch, topic: string, partition: number): () => void {
    const { env } = this.#core
    const clock = env.clock.background ?? env.clock
    let signsOfLife = work.signsOfLife
    const check = (): void => {
      if (this.#core.scope.signal.aborted) return
      const message =
        `a handler has blocked ${topic}-${partition} for over ${stuckMs / 1_000} s; ` +
        'if that is normal, let it call heartbeat()'
      if (signsOfLife === work.signsOfLife) this.#warnings.log(() => env.log.warn(message))
      signsOfLife = work.signsOfLife
      timer = clock.setTimer(stuckMs, check)
    }
    let timer = clock.setTimer(stuckMs, check)
    return () => timer.cancel()
  }
}
