// Runs the application's handler for at most `concurrency` messages at a time, and acknowledges
// each message when its handler returns or throws.

import { type Clock, LogThrottle, type Timer } from '@klamm/base/env'
import { suspicions } from '@klamm/protocol/suspicion'
import { withHandlerTimeout } from '../consumer/delivery/handler-timeout.ts'
import { deadLetterWarningIntervalMs } from '../consumer/delivery/record-errors.ts'
import { type RunningCall, SlowHandlers } from '../consumer/delivery/slow-handlers.ts'
import type { EventHub } from '../consumer/events.ts'
import type { Handling } from '../consumer/handler-options.ts'
import type { ClientCore } from '../core.ts'
import type { ProcessEvent } from '../diagnostics.ts'
import { type Acknowledgement, notAttempted } from './core/acquisition.ts'
import { aloneDelayMs, aloneHoldMs } from './core/limits.ts'
import { Quarantine } from './core/quarantine.ts'
import type { ShareConsumerEvents } from './share-events.ts'
import {
  abortAttempt,
  accepted,
  acquisitionOf,
  beginRetry,
  type MessageLock,
  type ShareMessage,
} from './share-message.ts'
import type { ResolvedRunOptions } from './share-options.ts'
import { WaitingRetries } from './waiting-retries.ts'

export interface HandlerSlotsOptions<K, V> {
  readonly core: ClientCore
  readonly groupId: string
  readonly handling: Handling
  readonly events: EventHub<ShareConsumerEvents<K, V>>
  readonly isKlamm: () => boolean
  /** Called when a handler slot has become free or an acknowledgement was queued. */
  readonly onChange: () => void
}

/** The clock identifies the process: each simulated one has its own. */
const quarantines = new WeakMap<Clock, Quarantine>()

export function quarantineOf(clock: Clock): Quarantine {
  const quarantine = quarantines.getOrInsertComputed(clock, () => new Quarantine())
  return quarantine
}

export class HandlerSlots<K, V> {
  readonly #options: HandlerSlotsOptions<K, V>
  #handler: (message: ShareMessage<K, V>) => unknown = () => {}
  /** 0 until `open` is called. */
  #concurrency = 0
  #onReturn: Acknowledgement | undefined
  #running = 0
  /** The handlers that have returned a promise. Undefined if slow ones are not reported. */
  #calls: Map<ShareMessage<K, V>, RunningCall> | undefined
  #callCount = 0
  readonly #retries: WaitingRetries
  readonly #warnings: LogThrottle
  /**
   * Fetched messages that are waiting for a handler. Entries before index `#next` have already been
   * dequeued.
   */
  #waiting: ShareMessage<K, V>[] = []
  #next = 0
  #isStarting = false
  readonly #quarantine: Quarantine
  /**
   * The locks of the messages in the quarantine. Each leaves it after `aloneHoldMs` at the latest,
   * because its handler may be waiting for a message that the quarantine keeps out.
   */
  readonly #suspects = new Map<MessageLock, Timer>()
  /** True while a message that must run alone holds back all others. */
  #hasAlone = false
  /** No handler starts while this is set. */
  isPaused = false

  constructor(options: HandlerSlotsOptions<K, V>) {
    this.#options = options
    const { core, groupId, handling, isKlamm, onChange: onDue } = options
    this.#quarantine = quarantineOf(core.env.clock)
    this.#retries = new WaitingRetries({ core, groupId, policy: handling.retry, isKlamm, onDue })
    this.#warnings = new LogThrottle(core.env.clock, deadLetterWarningIntervalMs)
  }

  /** The highest suspicion of a message that could start now. */
  get maxSuspicion(): number {
    return this.#quarantine.maxSuspicion
  }

  get running(): number {
    return this.#running
  }

  get waiting(): number {
    return this.#waiting.length - this.#next
  }

  /** The number of additional messages that the handler can start to process now. */
  get free(): number {
    return this.#isHeld ? 0 : Math.max(0, this.#concurrency - this.#running - this.waiting)
  }

  get #isHeld(): boolean {
    return this.isPaused || this.#hasAlone
  }

  open({ eachMessage, concurrency, autoAccept }: ResolvedRunOptions<K, V>): void {
    const { core, groupId, handling } = this.#options
    const { timeoutMs, slowMs } = handling
    this.#handler = eachMessage
    if (timeoutMs !== undefined) {
      const limit = { clock: core.env.clock, timeoutMs, closed: core.scope.signal }
      this.#handler = message =>
        withHandlerTimeout(
          limit,
          () => eachMessage(message),
          error => message[abortAttempt](error),
        )
    }
    if (slowMs !== Infinity) this.#calls = new Map()
    new SlowHandlers(slowMs, () => this.#calls?.values() ?? []).start(core, groupId)
    this.#onReturn = autoAccept ? accepted : undefined
    this.#concurrency = concurrency
  }

  setConcurrency(concurrency: number): void {
    this.#concurrency = concurrency
  }

  add(message: ShareMessage<K, V>): void {
    const isAlone = message[acquisitionOf]().suspicion === suspicions.alone
    if (isAlone) this.#waiting.splice(this.#next, 0, message)
    else this.#waiting.push(message)
  }

  /** Call when the broker has confirmed a lock's acknowledgement, or the lock was lost. */
  onLockEnded(lock: MessageLock): void {
    this.#retries.remove(lock)
    if (lock.suspicion !== suspicions.none) this.#clear(lock)
  }

  /** Whether the message has been fetched but not yet passed to the handler. */
  isWaiting(message: ShareMessage<K, V>): boolean {
    return this.#waiting.includes(message, this.#next)
  }

  /** Starts handlers for waiting messages while slots are free. */
  start(): void {
    // A handler that returns synchronously causes a recursive call of this method.
    if (this.#isStarting) return
    this.#isStarting = true
    while (this.#running < this.#concurrency && !this.#isHeld) {
      if (this.#runRetry()) continue
      const message = this.#waiting[this.#next]
      if (message === undefined) break
      this.#next += 1
      const { isFinished, suspicion } = message[acquisitionOf]()
      if (isFinished) continue
      if (suspicion === suspicions.none) this.#run(message)
      else this.#runSuspect(message)
    }
    if (this.#hasAlone) this.releaseWaiting()
    this.#isStarting = false
    if (this.#next > 0 && this.#next >= this.waiting) {
      this.#waiting = this.#waiting.slice(this.#next)
      this.#next = 0
    }
  }

  /**
   * Releases the messages that are waiting for a handler, so that the broker can deliver them to
   * other consumers.
   */
  releaseWaiting(): void {
    for (const message of this.#waiting.splice(this.#next)) giveBack(message[acquisitionOf]())
  }

  /** Releases the messages that are between two attempts. */
  releaseRetries(): void {
    for (const lock of this.#retries.takeAll()) giveBack(lock)
  }

  /** For a record that cannot be read. */
  retryLater(lock: MessageLock, error: string, readAgain: () => void): void {
    const acknowledgement = this.#retries.failed(lock, error, readAgain)
    if (acknowledgement !== undefined) lock.owner.acknowledge(lock, acknowledgement)
  }

  /** Returns false if no retry is due. */
  #runRetry(): boolean {
    const lock = this.#retries.takeDue()
    if (lock !== undefined && isUndecided(lock)) {
      const message = lock.message as ShareMessage<K, V>
      message[beginRetry](this.#options.handling.retry === undefined)
      this.#run(message)
    }
    return lock !== undefined
  }

  #runSuspect(message: ShareMessage<K, V>): void {
    const lock = message[acquisitionOf]()
    if (!this.#quarantine.enter(lock.suspicion)) {
      giveBack(lock)
      return
    }
    const { clock } = this.#options.core.env
    const run = (): void => {
      this.#suspects.set(
        lock,
        clock.setTimer(aloneHoldMs, () => this.#clear(lock)),
      )
      if (this.isPaused) giveBack(lock)
      else this.#run(message)
    }
    if (lock.suspicion !== suspicions.alone) {
      run()
      return
    }
    this.#hasAlone = true
    const delay = clock.setTimer(aloneDelayMs, () => {
      run()
      this.#options.onChange()
    })
    this.#suspects.set(lock, delay)
  }

  #clear(lock: MessageLock): void {
    this.#suspects.get(lock)?.cancel()
    if (!this.#suspects.delete(lock)) return
    this.#quarantine.leave(lock.suspicion)
    if (lock.suspicion !== suspicions.alone) return
    this.#hasAlone = false
    this.#options.onChange()
  }

  #run(message: ShareMessage<K, V>): void {
    this.#running += 1
    try {
      const result = this.#call(message)
      if (result === undefined) this.#finish(message, this.#onReturn)
      else {
        const { topic, partition, offset } = message
        this.#calls?.set(message, { topic, partition, offset, sequence: this.#callCount++ })
        Promise.resolve(result).then(
          () => this.#finish(message, this.#onReturn),
          (error: unknown) => this.#threw(message, error),
        )
      }
    } catch (error) {
      this.#threw(message, error)
    }
  }

  #call(message: ShareMessage<K, V>): unknown {
    const { core, groupId } = this.#options
    const { consumerProcess } = core.diagnostics
    const handler = this.#handler
    if (!consumerProcess.hasSubscribers) return handler(message)
    const { topic, partition, offset } = message
    const where = { clientId: core.clientId, groupId, topic, partition, offset }
    const event: ProcessEvent = { ...where, messages: [message], around: run => run() }
    return consumerProcess.tracePromise(() => event.around(async () => handler(message)), event)
  }

  #threw(message: ShareMessage<K, V>, error: unknown): void {
    const { core, groupId, events } = this.#options
    const { topic, partition, offset } = message
    core.env.log.warn('a share consumer handler threw an error', {
      groupId,
      topic,
      partition,
      offset,
      error,
    })
    events.emit('handlerError', { message, error })
    this.#finish(message, this.#acknowledgementAfter(message, error))
  }

  /** Undefined if this consumer will retry the message. */
  #acknowledgementAfter(message: ShareMessage<K, V>, error: unknown): Acknowledgement | undefined {
    const lock = message[acquisitionOf]()
    const acknowledgement = isUndecided(lock) ? this.#retries.failed(lock, error) : undefined
    if (acknowledgement?.type !== 'reject') return acknowledgement
    this.#warnings.log(suppressed => {
      const { core, groupId } = this.#options
      const { topic, partition, offset } = message
      core.env.log.warn(
        "a message has failed its last attempt: it goes to the group's dead letter topic, or else is delivered again",
        { groupId, topic, partition, offset, suppressed, error },
      )
    })
    return acknowledgement
  }

  #finish(message: ShareMessage<K, V>, acknowledgement: Acknowledgement | undefined): void {
    const lock = message[acquisitionOf]()
    if (acknowledgement !== undefined) lock.owner.acknowledge(lock, acknowledgement)
    this.#running -= 1
    this.#calls?.delete(message)
    if (this.waiting > 0) this.start()
    this.#options.onChange()
  }
}

function isUndecided(lock: MessageLock): boolean {
  return !lock.isFinished && lock.acknowledgement === undefined
}

/** Releases a message that the handler has not seen. */
export function giveBack(lock: MessageLock): void {
  lock.message = undefined
  lock.owner.acknowledge(lock, notAttempted)
}
