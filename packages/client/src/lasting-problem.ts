// Logs a failure that is retried, once it has outlasted a fail-over: with its cause and remedy,
// then rarely, and once when it ends. It has no timer, because each failed attempt reports to it.

import { messageOf } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import type { ClientEnv } from './env.ts'
import { KafkaError } from './errors.ts'

/** Longer than a leader's change or a broker's restart, which need no attention. */
export const lastingSeconds = 10

const repeatMs = 5 * 60_000

/** Work that has not failed for this long was given up. It is longer than an attempt to connect. */
const abandonedMs = 15_000

/** The same before the problem's end is logged. It is longer than a request that hangs. */
const forgottenMs = 45_000

/** By error code. The first match applies. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [
    /^ERR_(CONNECTION|PROTOCOL|REQUEST_TIMEOUT)/,
    'check that the brokers run and can be reached, and the options `brokers`, `ssl` and `sasl`',
  ],
  [/^UNKNOWN_TOPIC/, 'check the name, or create it'],
  [/AUTHORIZATION/, 'check the ACLs of this user'],
  [/SASL/, 'check the option `sasl`'],
  [/^NOT_ENOUGH_REPLICAS/, 'start the brokers that are down, or check min.insync.replicas'],
  [/^KAFKA_STORAGE_ERROR/, "check the brokers' disks and their free space"],
  [/^UNSTABLE_OFFSET_COMMIT/, 'end the open transaction that has offsets of this group'],
  [/^OPEN_TRANSACTION/, 'look for a transactional producer that has crashed or is slow'],
  [/^REBALANCE_IN_PROGRESS/, 'look for a member that has crashed, or whose handler is slow'],
  [/./, "check the brokers' health and logs"],
]

/** It must not name `startProblem`, which the package's declarations omit. */
type ProblemEnv = Pick<ClientEnv, 'clock' | 'log'> & Partial<ClientEnv>

export class LastingProblem {
  readonly #env: ProblemEnv
  readonly #activity: string
  /** The monotonic times of the first and last failure of each part, such as a partition. */
  #failing: Map<string, { readonly sinceMs: number; readonly lastMs: number }> | undefined
  #hasWarned = false
  #hasStarted = false
  /** Whether a program may keep causing the problem, so that its return is logged rarely. */
  readonly #mayRecur: boolean
  #quietUntilMs = -Infinity

  /** `activity` is the subject of the lines, such as `sending messages`. */
  constructor(env: ProblemEnv, activity: string, { mayRecur = false } = {}) {
    this.#mayRecur = mayRecur
    this.#env = env
    this.#activity = activity
  }

  /** Lets a hot path skip building the name of a part that has succeeded. */
  get isFailing(): boolean {
    return this.#failing !== undefined
  }

  /** `cause` is an error or an error code. `spentMs` is how long the attempt has waited in vain. */
  failed(cause: unknown, part = '', spentMs = 0): void {
    // Everything fails until the client's own instance has started, which `ClusterProblem` logs.
    const starting = this.#hasStarted ? undefined : this.#env.startProblem?.()
    const count = (): void => this.#count(cause, part, spentMs)
    if (starting === undefined) count()
    else starting.then(reason => reason ?? count(), count)
  }

  #count(cause: unknown, part: string, spentMs: number): void {
    this.#hasStarted = true
    const code = KafkaError.is(cause) ? cause.code : typeof cause === 'string' ? cause : ''
    if (code === 'ERR_CLOSED' || code === 'ERR_ABORTED') return
    const lastMs = this.#env.clock.monotonicMs()
    const startMs = lastMs - spentMs
    this.#failing ??= new Map()
    const known = this.#failing.get(part)
    const sinceMs = known && startMs - known.lastMs < abandonedMs ? known.sinceMs : startMs
    this.#failing.set(part, { sinceMs, lastMs })
    const seconds = Math.round((lastMs - sinceMs) / 1_000)
    if (seconds < lastingSeconds || lastMs < this.#quietUntilMs) return
    this.#quietUntilMs = lastMs + repeatMs
    this.#hasWarned = true
    const why = messageOf(cause)
    const remedy = remedies.find(([codes]) => codes.test(code))?.[1] ?? 'it is being retried'
    for (const [other, times] of this.#failing)
      if (lastMs - times.lastMs >= forgottenMs) this.#failing.delete(other)
    const failing = [...this.#failing.keys()].slice(0, 10).join()
    const message = `${this.#activity} has been failing for ${seconds} s: ${why}; ${remedy}`
    this.#env.log.warn(message, { code, ...(failing && { failing }) })
  }

  /** For the error code of a response. */
  answered(error: ErrorName, part?: string): void {
    if (error === 'NONE') this.succeeded(part)
    else this.failed(error, part)
  }

  /** The part may have worked since its last failure, so the next one counts as its first. */
  interrupted(part: string): void {
    this.#failing?.delete(part)
  }

  succeeded(part = ''): void {
    if (this.#failing === undefined) return
    const nowMs = this.#env.clock.monotonicMs()
    this.#failing.delete(part)
    for (const [other, { lastMs }] of this.#failing) {
      if (nowMs - lastMs < forgottenMs) return
      this.#failing.delete(other)
    }
    // As a warning, so that it reaches every log that has the problem.
    if (this.#hasWarned) this.#env.log.warn(`${this.#activity} is no longer failing`)
    this.#failing = undefined
    this.#hasWarned = false
    if (!this.#mayRecur) this.#quietUntilMs = -Infinity
  }
}
