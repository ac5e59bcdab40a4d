// Performs the I/O for `TransactionMachine`: finds the coordinator, sends the requests with
// backoff, and reports how each transaction ended. The state machine makes all decisions.

import { Backoff, type BackoffOptions, present } from '@klamm/base'
import { Notifier } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import { abortedError, KafkaError } from '../../errors.ts'
import { retrying } from '../../network/retry.ts'
import { unlessAborted } from '../../network/with-timeout.ts'
import type { ProducerIdentity } from '../accumulator/batch.ts'
import { transactionBackoff } from '../accumulator/error-actions.ts'
import {
  coordinatorMayHaveMoved,
  initProducerId,
  type Session,
  sendToCoordinator,
} from './coordinator-requests.ts'
import {
  isFencing,
  type Outcome,
  type Partition,
  TransactionMachine,
  unknownProducer,
} from './core/transaction-machine.ts'
import type { TransactionSettings } from './transaction-options.ts'

export type OutcomeListener = (outcome: Outcome<KafkaError>) => void

export interface DriverOptions {
  readonly core: ClientCore
  readonly settings: TransactionSettings
  /** Called with the producer id and epoch to use for the batches of the open transaction. */
  readonly onIdentity: (identity: ProducerIdentity) => void
  /**
   * Called when partitions have been added to the transaction, so that their batches can be sent.
   */
  readonly onAdmitted: () => void
}

export class TransactionDriver {
  readonly core: ClientCore
  /** `timeoutMs` is that of the latest transaction. */
  settings: TransactionSettings
  readonly backoff: BackoffOptions
  /** The error of the last request to the coordinator; undefined if that request succeeded. */
  lastError: KafkaError | undefined
  readonly #options: DriverOptions
  readonly #machine = new TransactionMachine<KafkaError>()
  readonly #changed: Notifier
  #listener: OutcomeListener | undefined
  #initializing: Promise<void> | undefined
  #isSending = false
  #beganAtMs = 0

  constructor(options: DriverOptions) {
    this.core = options.core
    this.settings = options.settings
    this.backoff = transactionBackoff(options.core.options.retry)
    this.#options = options
    this.#changed = new Notifier(options.core.env.clock)
  }

  /**
   * The transactional id, producer id, epoch and transaction version of the current transaction.
   */
  get session(): Session {
    const identity = present(this.#machine.identity, 'the transaction has no producer id')
    const { transactionalId, timeoutMs } = this.settings
    return { transactionalId, identity, version: this.#machine.version, timeoutMs }
  }

  /** The fatal error, once the producer can no longer be used. */
  get failure(): KafkaError | undefined {
    const cause = this.#machine.failure
    if (cause === undefined) return undefined
    const reason = fatalReasons[cause.code]
    const message = reason === undefined ? cause.message : `${cause.message}; ${reason}`
    return new KafkaError(cause.code, message, { cause, fatal: true, retriable: false })
  }

  /** Resolves when the producer has a usable epoch and no abort is in progress. */
  async ready(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { env, scope } = this.core
    const deadlineMs = env.clock.monotonicMs() + timeoutMs
    await this.whenEnded(timeoutMs, signal)
    const options = { retry: this.backoff, deadlineMs, signal, closed: scope.signal }
    await retrying(env, options, async () => {
      if (this.#machine.phase === 'uninitialized') {
        this.#initializing ??= this.#initialize().finally(() => {
          this.#initializing = undefined
        })
        await unlessAborted(this.#initializing, signal)
      }
      this.#throwIfFailed()
    })
  }

  /** Resolves when no commit or abort is in progress. Rejects with KafkaError. */
  async whenEnded(timeoutMs: number | undefined, signal: AbortSignal | undefined): Promise<void> {
    const { clock } = this.core.env
    const deadlineMs = clock.monotonicMs() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    while (this.#machine.phase === 'committing' || this.#machine.phase === 'aborting') {
      if (await this.#whenChanged(deadlineMs - clock.monotonicMs(), signal)) continue
      const what = `the transaction of ${this.settings.transactionalId} did not commit or abort`
      const message = `${what} within ${timeoutMs} ms; the producer keeps trying`
      throw new KafkaError('ERR_REQUEST_TIMEOUT', message, { cause: this.lastError })
    }
  }

  /** Sets the timeout of later transactions. No transaction may be open. */
  async changeTimeout(timeoutMs: number, waitMs: number): Promise<void> {
    await this.whenEnded(waitMs, undefined)
    this.settings = { ...this.settings, timeoutMs }
    this.#machine.timeoutChanged()
  }

  /**
   * Begins a transaction; the previous one must have its result. `open` is called synchronously at
   * the moment when the transaction begins. It must return a listener, which later receives the
   * transaction's result.
   */
  async begin(
    timeoutMs: number,
    signal: AbortSignal | undefined,
    open: () => OutcomeListener,
  ): Promise<void> {
    await this.ready(timeoutMs, signal)
    this.#throwIfFailed()
    if (signal?.aborted === true) throw abortedError(signal)
    this.#listener = open()
    this.#machine.begin()
    this.#beganAtMs = this.core.env.clock.monotonicMs()
    this.#options.onIdentity(this.session.identity)
  }

  /**
   * Whether a batch may be sent to the partition now. Under transaction version 1, a partition that
   * is not in the transaction yet is only queued to be added. Call `sendPendingRequests` afterwards
   * to add all queued partitions in one request.
   */
  readonly admits = (partition: Partition): boolean => this.#machine.admitPartition(partition)

  /**
   * Resolves when the offsets of the group may be committed. Under transaction version 1, first
   * adds the group to the transaction. `signal` must be the abort signal of the transaction.
   */
  async addGroup(groupId: string, signal: AbortSignal): Promise<void> {
    for (;;) {
      if (signal.aborted) throw abortedError(signal)
      if (this.#machine.admitGroup(groupId)) return
      this.sendPendingRequests()
      await this.#whenChanged(Number.POSITIVE_INFINITY, signal)
    }
  }

  /**
   * Called when a broker did not know the producer id of records or offsets. Returns true if they
   * should be sent again, under the id that the producer is about to obtain.
   */
  readonly forgotten = (sender: ProducerIdentity | undefined): boolean => {
    const message = `transactional id ${this.settings.transactionalId} expired during the transaction`
    return this.#machine.forgotten(sender, new KafkaError(unknownProducer, message))
  }

  /** Called when a broker has accepted records or offsets, before their promise resolves. */
  accepted(sender: ProducerIdentity | undefined): void {
    this.#machine.accepted(sender)
    if (this.#machine.phase === 'aborting') this.#report()
  }

  offsetCommitLost(): void {
    this.#machine.offsetCommitLost()
  }

  commit(): void {
    this.#machine.commit()
    this.#report()
  }

  abort(cause: KafkaError): void {
    this.#machine.abort(cause)
    this.#report()
  }

  abandonCommit(cause: KafkaError): void {
    this.#machine.abandonCommit(cause)
    this.#report()
  }

  fail(cause: KafkaError): void {
    this.#machine.fail(cause)
    this.#report()
  }

  /** Starts sending the state machine's pending requests in the background, if there are any. */
  sendPendingRequests(): void {
    if (this.#isSending || !this.#machine.hasRequest) return
    this.#isSending = true
    this.core.scope.spawn('transaction', signal => this.#sendWhileNeeded(signal))
  }

  async #sendWhileNeeded(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.core.env
    const backoff = new Backoff(this.backoff, random)
    try {
      while (!signal.aborted && this.#machine.hasRequest) {
        const error = await this.#sendOnce(signal)
        this.lastError = error
        if (error === undefined) this.core.problem.of('a transaction').succeeded()
        else this.core.problem.of('a transaction').failed(error)
        if (error !== undefined && coordinatorMayHaveMoved(error)) this.#forgetCoordinator()
        this.#report()
        if (error === undefined) {
          backoff.succeeded()
          if (this.#machine.phase !== 'open') continue
          this.#options.onIdentity(this.session.identity)
          this.#options.onAdmitted()
        } else if (this.#machine.hasRequest) await clock.sleep(backoff.failed(), signal)
      }
    } catch (cause) {
      this.fail(new KafkaError('ERR_CLOSED', 'internal error in the producer', { cause }))
      throw cause
    } finally {
      this.#isSending = false
    }
  }

  /**
   * Sends one request and passes its result to the state machine. Resolves with the request's
   * error, if any.
   */
  async #sendOnce(signal: AbortSignal): Promise<KafkaError | undefined> {
    const machine = this.#machine
    // Find the coordinator before calling `takeRequest`, which marks the request as in flight.
    // Suppose that the caller abandons a commit during the lookup. The state machine then knows
    // that EndTxn was never sent, and can safely abort the transaction.
    const found = await this.#findCoordinator(signal).catch(kafkaErrorOf)
    const request = machine.takeRequest()
    if (request === undefined) return undefined
    let wasSent = false
    const reply = KafkaError.is(found)
      ? found
      : await sendToCoordinator(this.core, found, this.session, request, () => {
          wasSent = true
        }).catch(kafkaErrorOf)
    if (KafkaError.is(reply)) {
      machine.unanswered(reply, wasSent)
      return reply
    }
    if (reply.error === undefined) machine.succeeded(reply.next)
    else machine.rejected(reply.error, this.#mayBeOverdue)
    return reply.error
  }

  /** Half of the timeout suffices, because the coordinator measures it with another clock. */
  get #mayBeOverdue(): boolean {
    return this.core.env.clock.monotonicMs() - this.#beganAtMs >= this.settings.timeoutMs / 2
  }

  async #initialize(): Promise<void> {
    try {
      const brokerId = await this.#findCoordinator(this.core.scope.signal)
      const current = this.#machine.identity
      const { identity, version } = await initProducerId(
        this.core,
        brokerId,
        this.settings,
        current,
      )
      this.#machine.initialized(identity, version)
      this.core.problem.of('a transaction').succeeded()
    } catch (thrown) {
      const error = kafkaErrorOf(thrown)
      this.core.problem.of('a transaction').failed(error)
      if (coordinatorMayHaveMoved(error)) this.#forgetCoordinator()
      if (isFencing(error)) this.fail(error)
      throw this.failure ?? error
    }
  }

  #findCoordinator(signal: AbortSignal): Promise<number> {
    return this.core.coordinators.find('transaction', this.settings.transactionalId, { signal })
  }

  #forgetCoordinator(): void {
    this.core.coordinators.forget('transaction', this.settings.transactionalId)
  }

  #report(): void {
    const outcome = this.#machine.takeOutcome()
    const listener = this.#listener
    if (outcome !== undefined) {
      this.#listener = undefined
      listener?.(outcome)
    }
    this.#changed.notify()
    this.sendPendingRequests()
  }

  /** Waits for a state change. Resolves with false on timeout. */
  async #whenChanged(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      return await this.#changed.wait(Number.isFinite(ms) ? Math.max(0, ms) : undefined, signal)
    } catch (error) {
      throw signal?.aborted === true ? abortedError(signal) : error
    }
  }

  #throwIfFailed(): void {
    const { failure } = this
    if (failure !== undefined) throw failure
  }
}

const fenced =
  'a newer producer has the same transactionalId, or the coordinator aborted the transaction ' +
  'after its timeout; close this producer'

const fatalReasons: Readonly<Record<string, string>> = {
  PRODUCER_FENCED: fenced,
  INVALID_PRODUCER_EPOCH: fenced,
}

/** Returns `error` if it is a KafkaError. Any other error is a bug, and is rethrown. */
function kafkaErrorOf(error: unknown): KafkaError {
  if (KafkaError.is(error)) return error
  throw error
}
