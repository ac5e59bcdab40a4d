// Notices that this broker has been without a controller for longer than an election takes. Nothing
// else shows a lost quorum: without a controller no broker is fenced and no ISR shrinks.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { noControllerRemedy } from '@klamm/protocol/cluster-health'
import { diagnose, mayBeCutOff, type PeerStates } from './peer-states.ts'

export interface ControllerWatchOptions {
  /** See `Quorum.lacksRecords`. */
  readonly lacksRecords?: () => boolean
  readonly clock: Clock
  readonly log: Logger
  readonly voterIds: () => readonly number[]
  /** Undefined for the brokers of one host, which have no addresses. */
  readonly probe: ((signal: AbortSignal) => Promise<PeerStates>) | undefined
  /** Called now and then while elections find no controller. */
  readonly onLost?: () => void
  /** Called when `isCutOff` changes. */
  readonly onCutOff?: (isCutOff: boolean) => void
  readonly onFailure: (error: unknown) => void
}

/** How long elections may take, in ms. */
export const electionsMs = 5_000

/**
 * In ms: when the first probe of the other brokers starts, so that it has ended after
 * `electionsMs`; the pause between probes; and the interval between warnings.
 */
const times = { firstProbe: 1_500, nextProbe: 5_000, warning: 60_000 }

export class ControllerWatch implements Disposable {
  readonly #options: ControllerWatchOptions
  #state: 'new' | 'elected' | 'electing' | 'lost' | 'stopped' = 'new'
  #hasHadController = false
  #isCutOff = false
  #timer: Timer | undefined
  #probing: AbortController | undefined
  #peers: PeerStates | undefined

  constructor(options: ControllerWatchOptions) {
    this.#options = options
  }

  /** The cause and the next step. Undefined while there is a controller, or soon may be. */
  get problem(): string | undefined {
    if (this.#state !== 'lost') return undefined
    if (this.#peers !== undefined) return diagnose(this.#peers, this.#options.lacksRecords?.())
    const ids = this.#options.voterIds().toSorted((a, b) => a - b)
    const voters = `a majority of the voters (broker ${ids.join(', ')}) is down or out of reach`
    const remedy = this.#options.probe === undefined ? `; ${noControllerRemedy}` : ''
    return `no controller is elected, because ${voters}${remedy}`
  }

  /** Whether the controller is lost, and nothing shows that the other brokers lack one too. */
  get isCutOff(): boolean {
    return this.#isCutOff
  }

  start(): void {
    if (this.#state === 'new' && this.#options.probe !== undefined) this.#startWaiting()
  }

  controllerIs(isKnown: boolean): void {
    if (this.#state === 'stopped') return
    if (isKnown) {
      if (this.#state === 'lost' && this.#hasHadController)
        this.#options.log.info('a controller is elected again')
      this.#hasHadController = true
      this.#stopWaiting('elected')
    } else if (this.#state === 'elected') this.#startWaiting()
  }

  [Symbol.dispose](): void {
    this.#stopWaiting('stopped')
  }

  #startWaiting(): void {
    const { probe, onFailure } = this.#options
    this.#state = 'electing'
    this.#warnIn(electionsMs)
    if (probe === undefined) return
    this.#probing = new AbortController()
    const { signal } = this.#probing
    this.#keepProbing(probe, signal).catch(error => signal.aborted || onFailure(error))
  }

  #stopWaiting(next: 'elected' | 'stopped'): void {
    this.#state = next
    this.#timer?.cancel()
    this.#probing?.abort()
    this.#peers = undefined
    this.#checkCutOff()
  }

  #checkCutOff(): void {
    const isLost = this.#state === 'lost' && this.#hasHadController
    const isCutOff = isLost && (this.#peers === undefined || mayBeCutOff(this.#peers))
    if (isCutOff === this.#isCutOff) return
    this.#isCutOff = isCutOff
    this.#options.onCutOff?.(isCutOff)
  }

  async #keepProbing(
    probe: (signal: AbortSignal) => Promise<PeerStates>,
    signal: AbortSignal,
  ): Promise<never> {
    for (let pauseMs = times.firstProbe; ; pauseMs = times.nextProbe) {
      await this.#options.clock.sleep(pauseMs, signal)
      const peers = await probe(signal)
      signal.throwIfAborted()
      const before = this.#headline
      this.#peers = peers
      this.#checkCutOff()
      if (this.#state === 'lost' && this.#headline !== before) this.#warn()
    }
  }

  get #headline(): string {
    return this.#peers !== undefined && mayBeCutOff(this.#peers)
      ? 'the broker cannot reach a controller: its writes wait or fail'
      : 'the cluster has lost its quorum: writes wait or fail'
  }

  #warnIn(delayMs: number): void {
    this.#timer = this.#options.clock.setTimer(delayMs, () => {
      this.#state = 'lost'
      this.#options.onLost?.()
      this.#checkCutOff()
      this.#warn()
      this.#warnIn(times.warning)
    })
  }

  /** A broker that has never had a controller is not ready anyway, and logs what it waits for. */
  #warn(): void {
    if (this.#hasHadController) this.#options.log.warn(this.#headline, { reason: this.problem })
  }
}
