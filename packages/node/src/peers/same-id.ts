// Notices a second process with this broker's id, as when a copy of a data directory is started.
// Two such processes would vote twice and take the registration from each other, so the one that
// has listened for the shorter time stops (JOIN-5).

import {
  type Address,
  addressText,
  type Clock,
  ConfigError,
  type Logger,
  LogThrottle,
} from '@klamm/base/env'
import type { Greeting, Run } from './handshake.ts'

const logIntervalMs = 10_000

/** For how long health reports a refused copy, in ms. */
export const copyWarningMs = 300_000

export const stagingAdvice = 'make a staging cluster with "klamm restore --clone"'

export function idTakenText(brokerId: number, address: Address): string {
  return (
    `another instance has this id: broker ${brokerId} already runs at ${addressText(address)}. ` +
    `If this data directory is a copy of its, start with an empty one, or ${stagingAdvice}; ` +
    'otherwise stop that instance'
  )
}

export class SameIdWatch {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #warnings: LogThrottle
  readonly #token: string
  readonly #replaced = new AbortController()
  #listeningSinceMs: number | undefined
  #lastCopy: { readonly text: string; readonly atMs: number } | undefined

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
    this.#warnings = new LogThrottle(clock, logIntervalMs)
    this.#token = `${clock.wallMs()}/${clock.monotonicMs()}`
  }

  /** Aborts with a ConfigError when this process must stop. */
  get signal(): AbortSignal {
    return this.#replaced.signal
  }

  /** What a greeting says of this process. */
  get run(): Run {
    const sinceMs = this.#listeningSinceMs
    const ageMs = sinceMs === undefined ? 0 : 1 + Math.floor(this.#clock.monotonicMs() - sinceMs)
    return { token: this.#token, ageMs }
  }

  /** For health. */
  get warning(): string | undefined {
    const last = this.#lastCopy
    return last && this.#clock.monotonicMs() < last.atMs + copyWarningMs ? last.text : undefined
  }

  listening(): void {
    this.#listeningSinceMs ??= this.#clock.monotonicMs()
  }

  /**
   * Call after an exchange of greetings with the same id. Both sides compare the same two ages, so
   * only one stops.
   */
  met(own: Run, theirs: Greeting, role: 'caller' | 'called'): void {
    const { brokerId, address, run } = theirs
    if (run === undefined || run.token === own.token) return
    const where = addressText(address)
    const isYounger = role === 'caller' ? own.ageMs <= run.ageMs : own.ageMs < run.ageMs
    // A copy that waits for its original gives way, although it has started first.
    if (!own.isRefused === !run.isRefused ? isYounger : own.isRefused) {
      this.#replaced.abort(new ConfigError(idTakenText(brokerId, address)))
      return
    }
    const message = 'another instance has this id, and was refused: its data directory is a copy'
    const text = `${message} (broker ${brokerId} at ${where})`
    this.#lastCopy = { text, atMs: this.#clock.monotonicMs() }
    this.#warnings.log(() => this.#log.warn(message, { address: where }))
  }
}
