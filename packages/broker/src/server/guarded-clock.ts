// The broker's clock, which follows a jump ahead only once the controller has had time to compare
// it with the others (docs/internals/design/controller.md#wrong-clocks). A leader would otherwise
// run delayed jobs and delete records before its next heartbeat.

import type { Clock, Env, Logger, Timer } from '@klamm/base/env'
import { clockProblem } from '@klamm/protocol/cluster-health'
import { type MetadataImage, maxClockSkewMs, storedClockSkews } from '../metadata/index.ts'
import { type BrokerOptions, brokerTimes } from './broker-options.ts'

interface GuardedClockOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly brokerId: number
  /** How long the controller may take to judge a jump, in ms. */
  readonly holdMs: number
}

/** Undefined for inline brokers. They share one clock, and follow at once when a test moves it. */
export function guardedClockOf(
  { clock, log }: Env,
  options: BrokerOptions,
): GuardedClock | undefined {
  if (options.expiryClock !== undefined) return undefined
  // Within a session timeout, each broker that runs has sent a heartbeat.
  const { sessionTimeoutMs, heartbeatIntervalMs } = brokerTimes(options.config)
  const holdMs = sessionTimeoutMs + 2 * heartbeatIntervalMs
  return new GuardedClock({ clock, log, brokerId: options.brokerId, holdMs })
}

export class GuardedClock implements Clock {
  readonly name = 'guarded clock'
  readonly #options: GuardedClockOptions
  readonly #base: Clock
  /** The wall time minus the monotonic time, when the wall clock was last followed. */
  #offsetMs: number
  /** When a jump that is not followed yet was first seen. */
  #jumpedMs: number | undefined
  #canBeOutvoted = false
  #isOutvoted = false
  #problem: string | undefined

  constructor(options: GuardedClockOptions) {
    this.#options = options
    this.#base = options.clock
    this.#offsetMs = this.#base.wallMs() - this.#base.monotonicMs()
  }

  /** Never later than the machine's wall clock. */
  wallMs(): number {
    const nowMs = this.#base.monotonicMs()
    const wallMs = this.#base.wallMs()
    if (wallMs - nowMs > this.#offsetMs + maxClockSkewMs) {
      this.#jumpedMs ??= nowMs
      const isUnjudged = this.#canBeOutvoted && nowMs < this.#jumpedMs + this.#options.holdMs
      if (isUnjudged || this.#isOutvoted) return Math.floor(nowMs + this.#offsetMs)
    }
    this.#jumpedMs = undefined
    this.#offsetMs = wallMs - nowMs
    return wallMs
  }

  /**
   * For a heartbeat, and for the timestamps of producers, whose clocks jump too when a machine
   * wakes. Each reading also looks for a jump.
   */
  machineWallMs(): number {
    this.wallMs()
    return Math.round(this.#base.wallMs())
  }

  /** An outvoted clock does not follow its jump. */
  pendingJumpMs(): number {
    const wallMs = this.wallMs()
    if (this.#jumpedMs === undefined || this.#isOutvoted) return 0
    return Math.max(0, Math.ceil(this.#base.wallMs() - wallMs))
  }

  monotonicMs(): number {
    return this.#base.monotonicMs()
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.#base.setTimer(delayMs, run)
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return this.#base.sleep(delayMs, signal)
  }

  publish({ after }: { readonly after: MetadataImage }): void {
    const { brokerId, log } = this.#options
    const own = storedClockSkews(after).find(each => each.brokerId === brokerId)
    this.#canBeOutvoted = after.cluster.brokers.size >= 3
    // A clock that was behind has been set right, and the broker may lead again at once.
    if (this.#isOutvoted && own === undefined) this.#offsetMs = Number.POSITIVE_INFINITY
    this.#isOutvoted = own?.isOutvoted === true
    const problem = own && clockProblem(own)
    if (problem === this.#problem) return
    this.#problem = problem
    if (problem === undefined) log.info('the clock agrees with the other brokers again')
    else log.warn('the clocks of the brokers differ', { reason: problem })
  }
}
