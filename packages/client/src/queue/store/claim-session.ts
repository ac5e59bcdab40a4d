// One worker's claims in one partition of a job store. A single request reports outcomes, renews
// the claims and gets the next jobs. The worker decides how many jobs to ask for.

import { assert, Backoff, backoffMs, TransientMap, TransientSet } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'
import { ClaimJobs } from '@klamm/protocol'
import {
  type Claim,
  type ClaimedJob,
  type ClaimJobsBody,
  type ClaimJobsResult,
  type JobOutcome,
  type JobRefusal,
  jobLimits,
} from '@klamm/protocol/jobs'
import { suspicions } from '@klamm/protocol/suspicion'
import { isHandedOver, KafkaError } from '../../errors.ts'
import { renewalFraction, reservationMs } from '../../share/core/limits.ts'
import {
  confirmationWaitMs,
  fullDiskBackoff,
  listenDelayMs,
  longPollMs,
  outcomeWaitMs,
  shortPollMs,
} from '../common/limits.ts'
import { type Leaders, mayRetry } from './leaders.ts'
import { countThatFits } from './operations.ts'
import type { PollSlot } from './polls.ts'

/** The leader's answer to an outcome; `unknown` if the worker stopped before it came. */
export type Answer = ClaimJobsResult['outcomes'][number] | 'unknown'

export interface Holder {
  /** Whether the handler has returned or thrown, without having been aborted. */
  readonly hasResult?: boolean
  readonly hasFailed?: boolean
  onRevoked(reason: 'cancelled' | 'lost'): void
  onAnswer(answer: Answer): void
  /** What the job adds, of about this length, was refused for now and will be sent again. */
  onDiskFull?(refusal: JobRefusal, length: number): void
  /** One of the job's waits may have ended. */
  onStepped?(): void
}

export interface HeldJob {
  readonly job: ClaimedJob
  readonly session: ClaimSession
  /** Undefined until the job starts. */
  holder: Holder | undefined
  revoked: 'cancelled' | 'lost' | undefined
  /** For a job that follows another of its key: whether the leader has completed that one. */
  turn?: Promise<boolean>
  /** The job is to be undone, once this claim has been released. */
  isStopping?: boolean
  /** Set if the data was decoded before the job started. Returns it, or throws the failure. */
  data?: () => unknown
  /** If its completion is confirmed late: the monotonic time by which the leader applies that. */
  appliedByMs?: number | undefined
  /** It was completed before the worker had a listener. */
  precedesListeners?: boolean
}

export function orderKeyOf({ job, session }: HeldJob): string | undefined {
  return (session.isOrdered && job.rules?.group) || undefined
}

export interface ClaimOwner {
  readonly id: string
  readonly label: string
  readonly version: number | undefined
  build(): number | undefined
  since(): number | undefined
  maxSuspicion(): number
  canUndo(): boolean
  wantsSkipped(): boolean
  followers(): number | undefined
  /** Undefined leaves it to the leader whether completions wait. */
  completionDelayMs(): number | undefined
  /** Whether a listener may depend on the leader's answer to a completion. */
  needsConfirmations(): boolean
  onJobs(jobs: readonly HeldJob[]): void
  /** The job was cancelled before it started. */
  onSkipped(held: HeldJob): void
  /** Calls the listener once no handler runs for a revoked job, which may be at once. */
  whenStopped(held: HeldJob, listener: () => void): void
  /** The leader gives the worker no jobs, because it does not have the option `state`. */
  onNeedsState(): void
  /** The session may have something to send. */
  onChange(): void
  onFatal(error: unknown): void
}

interface Reported {
  readonly held: HeldJob
  readonly outcome: JobOutcome
  readonly length: number
  /** The jobs of a key must end in this order, also when failed requests are repeated. */
  readonly order: number
  /** How often a full disk has refused it. */
  readonly refusals?: number
}

interface Request {
  readonly ask: number
  readonly isWaiting: boolean
  /** Whether it ends in time to renew claims. */
  readonly renews: boolean
  /** Whether its outcomes may stay unconfirmed after their commit, until there is a job. */
  readonly confirmsLate: boolean
  readonly reported: readonly Reported[]
}

type TimerName = 'retry' | 'resend' | 'listen' | 'lock' | 'reserve'

/**
 * How often waiting requests list the claims, so that the leader can name those that it has lost.
 */
const listClaimsMs = 1_000

/**
 * A worker whose broker is cut off gives up its claims once the leader has not responded for
 * `silenceMs`. That is before the leader ends them, and after the next response of one in reach,
 * which holds a request that renews claims for at most `pollMs`.
 */
const cutOff = { silenceMs: 6_000, checkMs: 1_000, pollMs: 4_000 }

export class ClaimSession implements Disposable {
  readonly partition: number
  /** The number of jobs that the request in flight is about to bring. */
  reserved = 0
  /** As of the last response. */
  isOrdered = false
  readonly #leaders: Leaders
  readonly #clock: Clock
  readonly #owner: ClaimOwner
  readonly #slot: PollSlot
  readonly #backoff: Backoff
  /** By job number, until the leader has answered the outcome. */
  readonly #held = new TransientMap<number, HeldJob>()
  /** The outcomes that no request in flight carries. */
  #reported: Reported[] = []
  /** The outcomes that a full disk has refused, until they are due again. */
  #refused: Reported[] = []
  #reportCount = 0
  #sequence = 0
  /** The latest request, until its response. A new one may replace it if it is waiting. */
  #current: Request | undefined
  readonly #outstanding = new TransientSet<Request>()
  /** Whether the last request got fewer jobs than it asked for. */
  #isDry = false
  #listedAtMs = Number.NEGATIVE_INFINITY
  #lockMs = 0
  #answeredAtMs = Number.NEGATIVE_INFINITY
  #failingSinceMs: number | undefined
  /** Whether to send a request even without a free slot, to learn of cancellations. */
  #isListenDue = true
  readonly #timers: Partial<Record<TimerName, Timer | undefined>> = {}
  #isClosed = false

  constructor(leaders: Leaders, partition: number, owner: ClaimOwner) {
    const { env, options } = leaders.core
    this.partition = partition
    this.#leaders = leaders
    this.#clock = env.clock
    this.#owner = owner
    this.#slot = leaders.polls.take()
    this.#backoff = new Backoff(options.retry, env.random)
  }

  /** Whether the next request would be answered at once, and so needs free slots for its jobs. */
  get isEager(): boolean {
    return this.#canSend && (!this.#isDry || this.#reported.length > 0)
  }

  /** Whether the partition had fewer jobs than the last request asked for. */
  get isDry(): boolean {
    return this.#isDry
  }

  get hasOutcomes(): boolean {
    return this.#reported.length > 0 || this.#unanswered.length > 0
  }

  /** The completed jobs whose delay has passed, and which lack only a late confirmation. */
  get unconfirmed(): HeldJob[] {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#unanswered, ...this.#reported]
      .map(({ held }) => held)
      .filter(({ appliedByMs }) => appliedByMs !== undefined && appliedByMs <= nowMs)
  }

  /** The jobs with a result that the leader has not answered, or that is still to be sent. */
  get ended(): HeldJob[] {
    const reported = [...this.#unanswered, ...this.#reported, ...this.#refused]
    const all = new Set([...this.#held.values(), ...reported.map(({ held }) => held)])
    return [...all].filter(({ holder }) => holder?.hasResult)
  }

  /** The outcomes of the requests in flight. */
  get #unanswered(): Reported[] {
    const all: Reported[] = []
    for (const { reported } of this.#outstanding.values()) all.push(...reported)
    return all
  }

  /** How many of the reported outcomes go into the next request. */
  get #fittingOutcomes(): number {
    return countThatFits(this.#reported, ({ length }) => length)
  }

  get #renewalMs(): number {
    const ms = Math.ceil(this.#lockMs * renewalFraction)
    return this.#leaders.core.env.isBrokerCutOff ? Math.min(ms, cutOff.pollMs) : ms
  }

  get #canSend(): boolean {
    return !this.#isClosed && this.#timers.retry === undefined && this.#current?.isWaiting !== false
  }

  /** `length` is about that of the outcome's JSON. */
  report(held: HeldJob, outcome: JobOutcome, length = 0): void {
    assert(held.session === this, 'an outcome goes to the partition of its claim')
    if (this.#isClosed) held.holder?.onAnswer('unknown')
    else this.#reported.push({ held, outcome, length: length + 64, order: this.#reportCount++ })
    this.#owner.onChange()
  }

  /** Sends a request if one is needed for the worker to get `ask` more jobs. */
  update(ask: number): void {
    if (!this.#canSend) return
    const current = this.#current
    if (this.#reported.length > 0) {
      // Otherwise jobs with large results or errors would arrive faster than their outcomes leave.
      const wanted = this.#fittingOutcomes < this.#reported.length ? 0 : ask
      this.#send(wanted, wanted > 0 && this.#mayOutcomesWait(wanted))
    } else if (ask > 0 && !this.#isDry) this.#send(ask, false)
    else if (current !== undefined) {
      const isSame = this.#leaders.count === 1 ? ask === current.ask : ask > 0 === current.ask > 0
      const isTooLate = current.confirmsLate && this.#owner.needsConfirmations()
      if (!isSame || isTooLate || (this.#held.size > 0 && !current.renews)) this.#send(ask, true)
    } else if (ask > 0 || this.#isListenDue) this.#send(ask, Number.isFinite(this.#answeredAtMs))
    else {
      this.#timers.listen ??= this.#clock.setTimer(listenDelayMs, () => {
        this.#timers.listen = undefined
        this.#isListenDue = true
        this.#owner.onChange()
      })
    }
  }

  /** Call it when the owner begins to need confirmations. */
  listenerAdded(): void {
    for (const held of this.unconfirmed) held.precedesListeners = true
    this.#awaitAnswers(this.#unanswered)
    if (this.hasOutcomes) this.#owner.onChange()
  }

  /** Tries once to release the remaining claims. */
  async leave(): Promise<void> {
    assert(this.#isClosed, 'a session that leaves must claim nothing more')
    if (this.#sequence === 0) return
    const [worker, build] = [this.#owner.id, this.#owner.build()]
    const body = { worker, build, sequence: ++this.#sequence, capacity: 0, leaves: true }
    const options = { lane: this.#slot.lane }
    await this.#leaders.send(ClaimJobs, this.partition, () => JSON.stringify(body), options)
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    for (const timer of Object.values(this.#timers)) timer?.cancel()
    this.#slot[Symbol.dispose]()
    const unanswered = [...this.#unanswered, ...this.#reported, ...this.#refused.splice(0)]
    this.#current = undefined
    this.#outstanding.clear()
    this.#reported = []
    for (const { held } of unanswered) held.holder?.onAnswer('unknown')
  }

  /** A request that waits can be followed by another, but busy workers must collect outcomes. */
  #mayOutcomesWait(ask: number): boolean {
    // A worker with one slot has nothing to collect, and never learns that the partition is dry.
    const hasOneSlot = ask === 1 && this.#held.size === 1 && this.#leaders.count === 1
    if (!(this.#isDry || hasOneSlot) || this.#outstanding.size > 1) return false
    return this.#reported.every(({ outcome }) => outcome.is === 'completed')
  }

  #send(ask: number, isWaiting: boolean): void {
    assert(this.#canSend, 'only a waiting request may be followed by another')
    const reported = this.#takeReported()
    const maxSuspicion = this.#owner.maxSuspicion()
    const renews = this.#held.size > 0
    let kept = this.#held.size
    for (const { held } of [...this.#unanswered, ...reported]) if (this.#holds(held)) kept -= 1
    const delayMs = isWaiting && reported.length > 0 ? this.#delayOf(reported) : undefined
    const confirmsLate = Boolean(delayMs) && !this.#owner.needsConfirmations()
    if (delayMs && confirmsLate && this.#failingSinceMs === undefined) {
      for (const { held } of reported) held.appliedByMs ??= this.#clock.monotonicMs() + delayMs
    }
    const body: ClaimJobsBody = {
      worker: this.#owner.id,
      sequence: ++this.#sequence,
      label: this.#owner.label,
      version: this.#owner.version,
      build: this.#owner.build(),
      since: this.#owner.since(),
      outcomes: reported.length === 0 ? undefined : reported.map(({ outcome }) => outcome),
      outcomeWaitMs: delayMs,
      capacity: ask === 0 ? 0 : Math.min(kept + ask, jobLimits.capacity),
      held: this.#claimsToList(reported, isWaiting && reported.length === 0),
      maxSuspicion: maxSuspicion < suspicions.alone ? maxSuspicion : undefined,
      canUndo: this.#owner.canUndo() || undefined,
      wantsSkipped: this.#owner.wantsSkipped() || undefined,
      followers: this.#owner.followers(),
    }
    const idleMs = body.maxSuspicion === undefined ? longPollMs : shortPollMs
    const pollMs = renews ? Math.min(idleMs, this.#renewalMs) : idleMs
    const confirmMs = confirmsLate ? confirmationWaitMs : delayMs || outcomeWaitMs
    const maxWaitMs = reported.length > 0 ? Math.min(pollMs, confirmMs) : pollMs
    const request = { ask, isWaiting, renews, confirmsLate, reported }
    this.#current = request
    this.#outstanding.add(request)
    this.#isListenDue = false
    this.#cancel('listen')
    this.#reserve(isWaiting ? 0 : ask)
    const text = (waitMs: number): string => JSON.stringify(isWaiting ? { ...body, waitMs } : body)
    const options = { lane: this.#slot.lane, waitMs: isWaiting ? maxWaitMs : 0 }
    this.#leaders.send<ClaimJobsResult>(ClaimJobs, this.partition, text, options).then(
      result => this.#ended(request) && this.#onResult(request, result),
      (error: unknown) => this.#ended(request) && this.#onFailure(request, error),
    )
  }

  /** Other jobs of this process wait for the answer about a suspect, or about a key's state. */
  #delayOf(reported: readonly Reported[]): number | undefined {
    const isAwaited =
      this.#owner.followers() !== undefined || reported.some(({ held }) => held.job.suspicion)
    const delayMs = this.#owner.completionDelayMs()
    return isAwaited && delayMs !== 0 ? undefined : delayMs
  }

  /** Keeps the completions that are still within their delay out of `unconfirmed`. */
  #awaitAnswers(reported: readonly Reported[]): void {
    const nowMs = this.#clock.monotonicMs()
    for (const { held } of reported)
      if ((held.appliedByMs ?? nowMs) > nowMs) held.appliedByMs = undefined
  }

  #takeReported(): Reported[] {
    const all = this.#reported
    this.#reported = all.splice(this.#fittingOutcomes)
    return all
  }

  #claimsToList(reported: readonly Reported[], isWaiting: boolean): Claim[] | undefined {
    const nowMs = this.#clock.monotonicMs()
    const isDue = nowMs - this.#listedAtMs >= (isWaiting ? listClaimsMs : 10 * listClaimsMs)
    if (!isDue || this.#outstanding.size > 0) return undefined
    this.#listedAtMs = nowMs
    const ending = new Set(reported.map(({ held }) => held))
    return this.#held
      .values()
      .filter(held => !ending.has(held))
      .map(({ job }) => job.claim)
  }

  /** A leader that hangs must not keep the worker's slots from the other partitions. */
  #reserve(count: number): void {
    this.reserved = count
    this.#cancel('reserve')
    if (count === 0 || this.#leaders.count === 1) return
    this.#timers.reserve = this.#clock.setTimer(reservationMs, () => {
      this.#reserve(0)
      this.#owner.onChange()
    })
  }

  /** Returns false if the session is closed. */
  #ended(request: Request): boolean {
    if (this.#isClosed) return false
    this.#outstanding.delete(request)
    if (this.#current === request) {
      this.#current = undefined
      this.#reserve(0)
    }
    this.#owner.onChange()
    return true
  }

  #onResult({ ask, reported, isWaiting }: Request, result: ClaimJobsResult): void {
    this.#backoff.succeeded()
    this.#failingSinceMs = undefined
    this.#answeredAtMs = this.#clock.monotonicMs()
    this.#lockMs = result.lockMs
    this.isOrdered = result.isOrdered === true
    if (result.needsState) this.#owner.onNeedsState()
    const isLatest = this.#current === undefined
    if (ask > 0 && (isLatest || reported.length > 0)) this.#isDry = result.jobs.length < ask
    if (isWaiting && reported.length + result.jobs.length === 0) this.#isListenDue = true
    for (const [job, start, reason] of result.revoked) {
      const held = this.#held.get(job)
      if (held?.job.claim[1] === start) this.#revoke(held, reason)
    }
    for (const job of result.stepped ?? []) this.#held.get(job)?.holder?.onStepped?.()
    for (const job of result.skipped ?? []) {
      this.#owner.onSkipped({ job, session: this, holder: undefined, revoked: 'cancelled' })
    }
    for (const [i, each] of reported.entries()) this.#onAnswer(each, result.outcomes[i] ?? 'stale')
    this.#owner.onJobs(result.jobs.map(job => this.#hold(job)))
    for (const [job, start] of result.stopping ?? []) {
      const held = this.#held.get(job)
      if (held?.job.claim[1] !== start || held.isStopping) continue
      held.isStopping = true
      held.holder?.onRevoked('cancelled')
    }
    if (this.#held.size > 0 && !this.#isClosed) this.#watchLock()
  }

  #onAnswer(reported: Reported, answer: Answer): void {
    const { held } = reported
    held.appliedByMs &&= undefined
    // The claim of a refused outcome is still valid.
    if (typeof answer === 'string' && this.#holds(held)) this.#held.delete(held.job.claim[0])
    const isDiskFull = typeof answer === 'object' && answer.refused === 'KAFKA_STORAGE_ERROR'
    if (!isDiskFull) held.holder?.onAnswer(answer)
    // A listener of an earlier outcome may have stopped the worker.
    else if (this.#isClosed) held.holder?.onAnswer('unknown')
    else {
      this.#resendLater(reported)
      held.holder?.onDiskFull?.(answer, reported.length)
    }
  }

  /** The handler has done its work, and giving up the claim would run it again. */
  #resendLater(reported: Reported): void {
    const refusals = (reported.refusals ?? 0) + 1
    this.#refused.push({ ...reported, refusals })
    const delayMs = backoffMs(fullDiskBackoff, refusals, this.#leaders.core.env.random)
    this.#timers.resend ??= this.#clock.setTimer(delayMs, () => {
      this.#timers.resend = undefined
      this.#reported.unshift(...this.#refused.splice(0))
      this.#owner.onChange()
    })
  }

  #onFailure({ reported }: Request, error: unknown): void {
    const nowMs = this.#clock.monotonicMs()
    this.#awaitAnswers(reported)
    this.#reported = [...reported, ...this.#reported].sort((a, b) => a.order - b.order)
    this.#listedAtMs = Number.NEGATIVE_INFINITY
    this.#isListenDue = true
    this.#failingSinceMs ??= nowMs
    // A queue that is deleted may be created again.
    const isUnknown = KafkaError.is(error) && error.code === 'UNKNOWN_TOPIC_OR_PARTITION'
    if (!isUnknown && !mayRetry(error, nowMs - this.#failingSinceMs)) this.#owner.onFatal(error)
    // The successor has the claims, and runs the jobs again when those expire.
    if (isHandedOver(error)) for (const held of this.#held.values()) this.#revoke(held, 'lost')
    if (this.#isClosed) return
    this.#timers.retry ??= this.#clock.setTimer(this.#backoff.failed(), () => {
      this.#timers.retry = undefined
      this.#owner.onChange()
    })
  }

  #hold(job: ClaimedJob): HeldJob {
    const earlier = this.#held.get(job.claim[0])
    if (earlier !== undefined) this.#revoke(earlier, 'lost')
    const held = { job, session: this, holder: undefined, revoked: undefined }
    this.#held.set(job.claim[0], held)
    return held
  }

  #holds(held: HeldJob): boolean {
    return this.#held.get(held.job.claim[0]) === held
  }

  #revoke(held: HeldJob, reason: 'cancelled' | 'lost'): void {
    this.#held.delete(held.job.claim[0])
    held.revoked = reason
    if (held.holder !== undefined) held.holder.onRevoked(reason)
    else if (reason === 'cancelled') this.#owner.onSkipped(held)
    if (reason !== 'cancelled' || orderKeyOf(held) === undefined) return
    // The leader keeps the job's key until it gets an outcome. No attempt awaits the answer.
    const outcome = { claim: held.job.claim, is: 'released' } as const
    this.#owner.whenStopped(held, () => this.report({ ...held, holder: undefined }, outcome))
  }

  /** After `lockMs` without a response, the leader may have given the jobs to another worker. */
  #watchLock(): void {
    const { isBrokerCutOff } = this.#leaders.core.env
    const silentMs = this.#clock.monotonicMs() - this.#answeredAtMs
    const leftMs = this.#lockMs - silentMs
    if (leftMs <= 0 || (silentMs >= cutOff.silenceMs && isBrokerCutOff?.() === true)) {
      for (const held of this.#held.values()) this.#revoke(held, 'lost')
      return
    }
    const checkMs = isBrokerCutOff ? Math.max(cutOff.checkMs, cutOff.silenceMs - silentMs) : leftMs
    this.#timers.lock ??= this.#clock.setTimer(Math.min(leftMs, checkMs), () => {
      this.#timers.lock = undefined
      if (this.#held.size > 0) this.#watchLock()
    })
  }

  #cancel(name: 'listen' | 'reserve'): void {
    this.#timers[name]?.cancel()
    this.#timers[name] = undefined
  }
}
