// The broker's standing with the controller: registers at start, sends heartbeats, learns whether
// it is fenced, and asks leave to stop (KIP-631).

import { assert } from '@klamm/base'
import { Bell, type Clock, type Logger, Seldom, TaskScope, TimeoutError } from '@klamm/base/env'
import {
  BrokerHeartbeat,
  BrokerRegistration,
  type BrokerRegistrationRequest,
  errorCodes,
  errorNameOf,
  isRetriable,
  KafkaError,
} from '@klamm/protocol'
import type { ControllerChannel } from '../network/controller-channel.ts'

export interface RegistrationOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly controller: ControllerChannel
  /** What is told about this broker; `previousBrokerEpoch` is the proof of a clean stop. */
  readonly request: BrokerRegistrationRequest
  readonly heartbeatIntervalMs: number
  /** Whether the controller may unfence this broker, as far as the broker is concerned. */
  readonly mayServe: () => boolean
  /** Whether the disk has room for what producers send. */
  readonly hasRoom: () => boolean
  /** The epoch of this incarnation in the metadata; -1 while they have none. */
  readonly publishedEpoch: () => number
  /** Offset of the last metadata entry this broker has applied. */
  readonly metadataOffset: () => number
  readonly onFailure: (error: unknown) => void
}

/** How long one request to the controller is tried before it is made anew, in ms. */
const requestTimeoutMs = 5_000

/** Between two lines about a registration that has to wait, in ms. */
const waitingPauseMs = 30_000

/**
 * Between two heartbeats of a broker that is fenced, in ms, twice as long each time: mostly it only
 * has to hear of its own registration.
 */
const fencedPauseMs = { first: 5, most: 50 }

/** Between two heartbeats whatever there is to be told or asked, in ms. */
const leastPauseMs = 5
/** How long who has to know now waits for the answer, in ms: another controller may be elected. */
const answerMs = 3_000

export class Registration implements AsyncDisposable {
  readonly #options: RegistrationOptions
  readonly #scope: TaskScope
  #brokerEpoch = -1
  #isFenced = true
  /** When the last heartbeat was sent whose answer says that all is as this broker knows it. */
  #countedOnMs = Number.NEGATIVE_INFINITY
  #wantsShutDown = false
  readonly #unfenced = Promise.withResolvers<void>()
  readonly #mayShutDown = Promise.withResolvers<void>()
  /** Rings when the controller is to be told something. */
  readonly #news: Bell
  /** Rings when a heartbeat was answered. */
  readonly #answers: Bell

  private constructor(options: RegistrationOptions) {
    this.#options = options
    this.#news = new Bell(options.clock)
    this.#answers = new Bell(options.clock)
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    // Whoever waits for these hears of a failure through `onFailure`.
    this.#unfenced.promise.catch(() => undefined)
    this.#mayShutDown.promise.catch(() => undefined)
  }

  static start(options: RegistrationOptions): Registration {
    const registration = new Registration(options)
    registration.#scope.spawn('broker registration', signal => registration.#run(signal))
    return registration
  }

  /** Granted by the controller; -1 before. The metadata may tell of it before the answer does. */
  get brokerEpoch(): number {
    return Math.max(this.#brokerEpoch, this.#options.publishedEpoch())
  }

  get isFenced(): boolean {
    return this.#isFenced
  }

  /**
   * Whether all that this broker leads is still its own: it asks the controller. Who hears nothing
   * of that may have successors that it does not know of.
   */
  async isCountedOn(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#options
    const sinceMs = clock.monotonicMs()
    while (this.#countedOnMs < sinceMs) {
      const leftMs = sinceMs + answerMs - clock.monotonicMs()
      if (leftMs <= 0) return false
      this.#news.ring()
      await this.#answers.wait(leftMs, signal)
    }
    return true
  }

  /** Resolves when the controller lets this broker serve; rejects when this ends before. */
  whenUnfenced(): Promise<void> {
    return this.#unfenced.promise
  }

  /** Asks the controller to move leadership away; resolves when it has. */
  requestShutDown(): Promise<void> {
    this.#wantsShutDown = true
    this.#news.ring()
    return this.#mayShutDown.promise
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
    this.#unfenced.reject(new Error('the broker stopped before it was let serve'))
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#register(signal)
      await this.#beat(signal)
      // The controller does not know this epoch any more: register again.
    }
  }

  async #register(signal: AbortSignal): Promise<void> {
    const { controller, request, log, clock } = this.#options
    const waiting = new Seldom(clock, waitingPauseMs)
    for (;;) {
      signal.throwIfAborted()
      try {
        const response = await controller.request(BrokerRegistration, 4, request, {
          timeoutMs: requestTimeoutMs,
          signal,
          errorOf: ({ errorCode }) => errorCode,
        })
        if (response.errorCode === errorCodes.NONE) {
          this.#brokerEpoch = response.brokerEpoch
          log.info('registered', { brokerEpoch: response.brokerEpoch })
          return
        }
        const name = errorNameOf(response.errorCode)
        if (name === 'DUPLICATE_BROKER_REGISTRATION') {
          // Mostly the session of the process before this one, which ends soon.
          waiting.tell(() => log.warn('a broker with this id is still there: this one waits'))
        } else if (!isRetriable(name)) {
          throw new KafkaError(name, 'the controller refused to register this broker')
        }
        await clock.sleep(this.#options.heartbeatIntervalMs, signal)
      } catch (error) {
        if (!(error instanceof TimeoutError)) throw error
        log.info('no controller has answered yet')
      }
    }
  }

  /** Until the controller says that the epoch is not ours any more. */
  async #beat(signal: AbortSignal): Promise<void> {
    const { heartbeatIntervalMs, metadataOffset, controller, hasRoom, request, clock } =
      this.#options
    assert(this.#brokerEpoch >= 0, 'a broker registers before it sends heartbeats')
    let pauseMs = fencedPauseMs.first
    for (;;) {
      const heartbeat = {
        brokerId: request.brokerId,
        brokerEpoch: this.#brokerEpoch,
        currentMetadataOffset: metadataOffset(),
        // Once unfenced it stays so for its own part.
        wantFence: this.#isFenced && !this.#options.mayServe(),
        wantShutDown: this.#wantsShutDown,
        offlineLogDirs: [],
        cordonedLogDirs: hasRoom() ? [] : request.logDirs,
      }
      const sentMs = clock.monotonicMs()
      try {
        const response = await controller.request(BrokerHeartbeat, 2, heartbeat, {
          timeoutMs: requestTimeoutMs,
          signal,
          errorOf: ({ errorCode }) => errorCode,
        })
        if (response.errorCode !== errorCodes.NONE) {
          const name = errorNameOf(response.errorCode)
          if (name === 'STALE_BROKER_EPOCH' || name === 'BROKER_ID_NOT_REGISTERED') {
            this.#options.log.warn('the controller knows another broker epoch', { error: name })
            this.#isFenced = true
            return
          }
          if (!isRetriable(name)) throw new KafkaError(name, 'the controller refused a heartbeat')
        } else {
          if (response.isCaughtUp && !response.isFenced) this.#countedOnMs = sentMs
          this.#learned(response.isFenced, response.shouldShutDown)
          this.#answers.ring()
        }
      } catch (error) {
        if (!(error instanceof TimeoutError)) throw error
      }
      signal.throwIfAborted()
      const delayMs = this.#isFenced ? pauseMs : heartbeatIntervalMs
      pauseMs = this.#isFenced ? Math.min(2 * pauseMs, fencedPauseMs.most) : fencedPauseMs.first
      // From when the last one was sent, else one that took long would leave little of the session.
      const spentMs = clock.monotonicMs() - sentMs
      await this.#news.wait(Math.max(0, Math.min(delayMs, heartbeatIntervalMs) - spentMs), signal)
      const earlyMs = sentMs + leastPauseMs - clock.monotonicMs()
      if (earlyMs > 0) await clock.sleep(earlyMs, signal)
    }
  }

  #learned(isFenced: boolean, shouldShutDown: boolean): void {
    this.#isFenced = isFenced
    if (!isFenced) this.#unfenced.resolve()
    if (shouldShutDown) this.#mayShutDown.resolve()
  }
}
