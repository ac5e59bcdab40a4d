// Serves ClaimJobs on a store's leader: outcomes, the workers' leases, and requests that wait for
// jobs. A new job reaches a waiting request in the commit that adds it, and so may the
// confirmation of the worker's last outcomes.

import { assert, type BufferOwner, present, TransientMap } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type {
  Claim,
  ClaimedJob,
  ClaimJobsBody,
  ClaimJobsResult,
  JobOutcome,
  JobRefusal,
} from '@klamm/protocol/jobs'
import { claimJobs, hasClaimable, takeSkipped } from '../rules/claiming.ts'
import { heldCheckMs, noteClosed } from '../rules/crash-holds.ts'
import { demotedLast, leftToOthers, nextRequestMs } from '../rules/demoted-workers.ts'
import { noteFailureHandler } from '../rules/failure-jobs.ts'
import {
  leaseEndMs,
  reconnectMs,
  renewLease,
  silentLeaseMs,
  storeUnheard,
  watchInstance,
} from '../rules/leases.ts'
import { applyOutcome, dropWorker, reconcile } from '../rules/outcomes.ts'
import { subscriberClosed } from '../rules/subscribers.ts'
import { kinds } from '../state/keys.ts'
import { isShareMember, type Worker } from '../state/workers.ts'
import { agreesOnClaims, isUnawaited, OutcomeDelay } from './core/outcome-delay.ts'
import type { SharedCommits } from './core/shared-commits.ts'
import { retainData } from './logged-data.ts'
import type { LeaderPart, StoreLeader } from './store-leader.ts'

/** An outcome that is invalid has been replaced by its refusal, with its claim if it names one. */
export interface ClaimRequest extends Omit<ClaimJobsBody, 'outcomes'> {
  /** Retains the data of the jobs in the result. */
  readonly owner: BufferOwner | undefined
  readonly outcomes: readonly (JobOutcome | (JobRefusal & { readonly claim?: Claim | undefined }))[]
}

/** A response without jobs may rest on a confirmation of the leader that is this old. */
const idleConfirmationMs = 2_000
/** If the broker itself was blocked for this long, renewals may be waiting to be read. */
const stallMs = 1_000
/** How long a worker has to renew its lease after a test has skipped time. */
const renewalAfterSkipMs = 2_000
/** One claim declines a bounded number of jobs. A request that waits goes on after this long. */
const declinePauseMs = 5
const maxWorkers = 10_000

interface Waiting {
  readonly resolve: (jobs: readonly ClaimedJob[]) => void
  readonly timer: Timer
  readonly hasOutcomes: boolean
  readonly owner: ClaimRequest['owner']
}

/** Outcomes that the next change applies, as if their request arrived just before it. */
interface Delayed {
  readonly worker: Worker
  readonly request: ClaimRequest
  /** Makes that change if nothing else does (invariant JOB-80). Needs `outcomeWaitMs`. */
  readonly timer: Timer | undefined
  answers: Answers | undefined
}

export class ClaimRequests implements LeaderPart {
  readonly #leader: StoreLeader
  /** In the order of their arrival. */
  readonly #waiting = new TransientMap<Worker, Waiting>()
  readonly #connections = new Map<Worker, readonly [AbortSignal, onClose: () => void]>()
  /** At most one for each request in `#waiting`, or just answered. */
  #delayed: Delayed[] = []
  readonly #delay = new OutcomeDelay()
  /** Whether a job was active when the current change began. */
  #wasBusy = false
  readonly #shared: SharedCommits
  /** When `step` should next be called. If it comes much later, the broker was blocked. */
  #expectedMs = Number.POSITIVE_INFINITY

  constructor(leader: StoreLeader, shared: SharedCommits) {
    this.#leader = leader
    this.#shared = shared
  }

  /** `signal` aborts when the connection closes. Rejects with KafkaError. */
  async handle(request: ClaimRequest, signal: AbortSignal): Promise<ClaimJobsResult> {
    const leader = this.#leader
    const { workers } = leader.store
    if (workers.byId.size >= maxWorkers && !workers.byId.has(request.worker)) {
      const message = `a partition of a queue may have at most ${maxWorkers} workers`
      throw new KafkaError('GROUP_MAX_SIZE_REACHED', message)
    }
    const worker = leader.view(() => this.#renew(request, signal))
    const { lockMs, hasState, isOrdered } = leader.store.rules
    if (worker === undefined) throw new KafkaError('REQUEST_TIMED_OUT', 'the request was overtaken')
    const writeError = leader.writeError()
    if (writeError && (request.outcomes.length > 0 || request.leaves === true)) throw writeError
    let mark = leader.mark
    const isIdle = writeError !== undefined || this.#mayWaitAtOnce(worker, request)
    const delayed = isIdle && request.outcomes.length > 0 ? this.#put(worker, request) : undefined
    let { outcomes, jobs, skipped } = isIdle
      ? nothing
      : leader.change(() => this.#apply(worker, request))
    // A worker repeats unconfirmed outcomes until a leader responds, and this one has no successor.
    const isOnlyReplica = leader.partition.leader?.partition.replicas.length === 1
    const waitMs = (delayed?.timer && isOnlyReplica ? request.outcomeWaitMs : request.waitMs) ?? 0
    const hasNews = outcomes.length + jobs.length + worker.revoked.length > 0 || skipped
    if (!hasNews && !worker.stepped?.size && waitMs > 0 && !request.leaves) {
      // A worker with jobs renews its lease with its next request, so that must come in time.
      const renewalMs = worker.claims.size > 0 ? lockMs / 2 : waitMs
      const waiting = this.#wait(
        worker,
        Math.min(waitMs, worker.silentUntilMs === undefined ? renewalMs : silentLeaseMs / 2),
        { hasOutcomes: delayed !== undefined, owner: request.owner },
      )
      jobs = await waiting
      if (jobs.length === 0 && delayed === undefined) mark = leader.mark
    }
    if (delayed !== undefined) outcomes = delayed.answers ?? this.#applyNow(delayed)
    const revoked = worker.revoked.splice(0)
    const stepped = worker.stepped && [...worker.stepped]
    worker.stepped = undefined
    const stopping = worker.stopping?.size ? [...worker.stopping] : undefined
    await leader.settled(mark, outcomes.length > 0 ? 0 : idleConfirmationMs)
    if (delayed && !delayed.timer && jobs.length === 0)
      this.#delay.ranOut(leader.clock.monotonicMs())
    const numbersSteps = true
    const needsState = (hasState && request.followers === undefined) || undefined
    return {
      outcomes,
      jobs,
      revoked,
      skipped,
      stepped,
      stopping,
      lockMs,
      numbersSteps,
      needsState,
      isOrdered: isOrdered || undefined,
    }
  }

  /** Responds to the requests with outcomes, so that no query shows a job's end before that. */
  confirmOutcomes(): void {
    for (const [worker, { hasOutcomes }] of this.#waiting) if (hasOutcomes) this.#answer(worker)
  }

  beforeWork(): void {
    this.#wasBusy = this.#leader.store.meta.counts.active > 0
    if (this.#delayed.length === 0) return
    for (const each of this.#takeDelayed()) {
      each.answers = this.#applyOutcomes(each.worker, each.request)
      const { waitMs = 0, outcomeWaitMs = 0 } = each.request
      const mayWaitOn = waitMs > outcomeWaitMs && each.answers.every(is => is === 'completed')
      if (!mayWaitOn) this.#leader.store.workers.notified.add(each.worker)
    }
  }

  beforeCommit(): void {
    const { store } = this.#leader
    for (const worker of demotedLast(store, this.#waiting.keys(), ({ id }) => id)) {
      if (!hasClaimable(store) && store.meta.held === undefined) break
      const jobs = this.#claim(worker, this.#waiting.get(worker)?.owner)
      if (jobs.length === 0) continue
      this.#delay.started(store.monotonicMs, this.#wasBusy)
      this.#extend(worker)
      this.#answer(worker, jobs)
      this.#leader.spill()
    }
    if (store.meta.held !== undefined) this.#leader.callAt(store.monotonicMs + heldCheckMs)
    const { notified } = store.workers
    if (notified.size === 0) return
    for (const worker of notified) this.#answer(worker)
    notified.clear()
  }

  step(mayChange: boolean): number | undefined {
    const { store } = this.#leader
    const { monotonicMs, workers } = store
    const hasStalled = monotonicMs - this.#expectedMs > stallMs
    let nextMs = Number.POSITIVE_INFINITY
    for (const worker of workers.byId.values()) {
      if (watchInstance(store, worker)) this.#answer(worker)
      if (leaseEndMs(worker) <= monotonicMs) {
        const isIdle = worker.claims.size === 0
        if (isIdle && this.#waiting.get(worker) !== undefined) this.#extend(worker)
        else if (!isIdle && (hasStalled || !mayChange)) {
          worker.expiresMs = Math.max(worker.expiresMs, monotonicMs + stallMs)
          worker.silentUntilMs &&= monotonicMs + stallMs
        } else if (dropWorker(store, worker)) {
          this.#disconnect(worker)
          continue
        }
      }
      nextMs = Math.min(nextMs, leaseEndMs(worker))
    }
    if (mayChange) this.#leader.callAt(storeUnheard(store))
    // A worker that was given time because of a stall must not get it again for that reason.
    this.#expectedMs = hasStalled ? Number.POSITIVE_INFINITY : nextMs
    return Number.isFinite(nextMs) ? nextMs : undefined
  }

  /**
   * After a test has skipped `ms`, the leases are that much shorter. But a connected worker gets
   * time to renew its lease, which it does as soon as its waiting request is answered.
   */
  timeSkipped(ms: number): void {
    const { store, clock } = this.#leader
    const nowMs = clock.monotonicMs()
    store.jumpedMs = nowMs
    if (store.kind.hasOwnWorkers) return
    for (const worker of store.workers.byId.values()) {
      if (worker.claims.size === 0 || isShareMember(worker)) continue
      const leastMs = worker.isDisconnected ? nowMs : nowMs + renewalAfterSkipMs
      worker.expiresMs = Math.min(worker.expiresMs, Math.max(leastMs, worker.expiresMs - ms))
      this.#answer(worker)
    }
  }

  close(): void {
    this.#takeDelayed()
    for (const worker of this.#waiting.keys()) this.#answer(worker)
    for (const worker of this.#connections.keys()) this.#disconnect(worker)
  }

  #claim(worker: Worker, owner: ClaimRequest['owner']): ClaimedJob[] {
    const { store } = this.#leader
    // The other workers may never come for the jobs that are left to them.
    if (leftToOthers(store, worker) > 0) this.#leader.callAt(store.monotonicMs + nextRequestMs)
    const { declined } = worker
    const jobs = claimJobs(store, worker)
    retainData(jobs, owner)
    if (jobs.length === 0 && worker.declined > declined) {
      this.#leader.spill()
      this.#leader.callAt(store.monotonicMs + declinePauseMs)
    }
    return jobs
  }

  /** Whether the store has nothing for the request, and nothing in the request is urgent. */
  #mayWaitAtOnce(worker: Worker, request: ClaimRequest): boolean {
    const { store } = this.#leader
    const { waitMs, outcomeWaitMs, held, leaves, outcomes } = request
    if (!waitMs || leaves || store.meta.counts.waiting > 0) return false
    if (worker.wantsSkipped && store.rows.first(kinds.skipped) !== undefined) return false
    if (outcomes.length === 0) return held === undefined
    const mayWait =
      outcomeWaitMs === undefined
        ? !held && this.#delay.isAllowed(store.monotonicMs)
        : outcomeWaitMs > 0
    if (!mayWait || !outcomes.every(each => 'is' in each)) return false
    if (held && !agreesOnClaims(worker, [...held, ...outcomes.map(({ claim }) => claim)]))
      return false
    return this.#leader.view(() => outcomes.every(each => isUnawaited(store, each)))
  }

  #put(worker: Worker, request: ClaimRequest): Delayed {
    const ms = request.outcomeWaitMs
    const timer = ms ? this.#leader.clock.setTimer(ms, this.#commitDelayed) : undefined
    const delayed = { worker, request, timer, answers: undefined }
    this.#delayed.push(delayed)
    if (timer) this.#shared.waiting.add(this.#commitDelayed)
    return delayed
  }

  #takeDelayed(): Delayed[] {
    this.#shared.waiting.delete(this.#commitDelayed)
    for (const { timer } of this.#delayed) timer?.cancel()
    return this.#delayed.splice(0)
  }

  /** If the store cannot be changed, the requests fail in `#applyNow`. */
  readonly #commitDelayed = (): void => {
    const leader = this.#leader
    try {
      if (leader.writeError() === undefined) leader.change(() => undefined)
      else this.confirmOutcomes()
    } catch (error) {
      // The leader has reported its failure, which is not that of the store that called.
      if (!(error instanceof KafkaError)) throw error
    }
  }

  #applyNow(delayed: Delayed): Answers {
    const error = this.#leader.writeError()
    if (error !== undefined) {
      // The worker repeats them.
      delayed.timer?.cancel()
      this.#delayed = this.#delayed.filter(each => each !== delayed)
      throw error
    }
    const answers = this.#leader.change(() => delayed.answers)
    return present(answers, 'a change must apply the delayed outcomes')
  }

  #applyOutcomes(worker: Worker, { outcomes }: ClaimRequest): Answers {
    return outcomes.map(outcome => {
      this.#leader.spill()
      if ('refused' in outcome) return { refused: outcome.refused, message: outcome.message }
      const noSpace = waitsForSpace(outcome) ? this.#leader.spaceRefusal() : undefined
      return applyOutcome(this.#leader.store, worker, outcome, noSpace)
    })
  }

  #apply(worker: Worker, request: ClaimRequest): Applied {
    const { store } = this.#leader
    if (request.leaves !== true) noteFailureHandler(store, worker)
    const outcomes = this.#applyOutcomes(worker, request)
    const held = request.leaves === true ? [] : request.held
    if (held !== undefined) {
      worker.revoked = []
      // The worker sends another outcome for a job whose outcome was refused.
      const refused = request.outcomes.filter((_, i) => typeof outcomes[i] === 'object')
      const kept = request.leaves ? [] : refused.flatMap(({ claim }) => (claim ? [claim] : []))
      reconcile(store, worker, [...held, ...kept], () => this.#leader.spill())
    }
    if (request.leaves !== true) {
      const skipped = worker.wantsSkipped ? takeSkipped(store, worker) : undefined
      if (skipped !== undefined) retainData(skipped, request.owner)
      return { outcomes, jobs: this.#claim(worker, request.owner), skipped }
    }
    // It stays until its lease ends, so that a request which this one has overtaken does nothing.
    worker.capacity = 0
    noteClosed(store, worker)
    worker.isDisconnected = true
    subscriberClosed(store, worker)
    this.#disconnect(worker)
    return { outcomes, jobs: [] }
  }

  /** Returns undefined if a later request has arrived first. */
  #renew(request: ClaimRequest, signal: AbortSignal): Worker | undefined {
    const { worker: id, label = '', sequence, capacity } = request
    const { workers, monotonicMs, meta } = this.#leader.store
    const worker = workers.open(id, label, 0, request.version)
    if (sequence <= worker.sequence) return undefined
    if (!worker.hasCalled && workers.expirePredecessors(worker, monotonicMs))
      this.#leader.callAt(monotonicMs)
    if (meta.unheard?.[worker.hash] !== undefined) this.#leader.callAt(monotonicMs)
    watchInstance(this.#leader.store, worker)
    Object.assign(worker, { sequence, capacity, hasCalled: true, isDisconnected: false })
    worker.maxSuspicion = request.maxSuspicion ?? Number.POSITIVE_INFINITY
    worker.wantsSkipped = request.wantsSkipped === true
    worker.canUndo = request.canUndo === true
    worker.build = request.build
    worker.since = request.since
    worker.followers = request.followers
    this.#answer(worker)
    this.#extend(worker)
    if (this.#connections.get(worker)?.[0] === signal) return worker
    this.#disconnect(worker)
    const onClose = (): void => {
      const nowMs = this.#leader.clock.monotonicMs()
      this.#leader.store.monotonicMs = nowMs
      worker.isDisconnected = true
      worker.expiresMs = Math.min(worker.expiresMs, nowMs + reconnectMs)
      worker.unheardSinceMs = nowMs
      this.#answer(worker)
      this.#leader.callAt(worker.claims.size > 0 ? nowMs : worker.expiresMs)
    }
    this.#connections.set(worker, [signal, onClose])
    if (signal.aborted) onClose()
    else signal.addEventListener('abort', onClose)
    return worker
  }

  #extend(worker: Worker): void {
    renewLease(this.#leader.store, worker)
    this.#leader.callAt(leaseEndMs(worker))
  }

  #disconnect(worker: Worker): void {
    const [signal, onClose] = this.#connections.get(worker) ?? []
    if (onClose !== undefined) signal?.removeEventListener('abort', onClose)
    this.#connections.delete(worker)
  }

  #wait(
    worker: Worker,
    waitMs: number,
    request: Pick<Waiting, 'hasOutcomes' | 'owner'>,
  ): Promise<readonly ClaimedJob[]> {
    assert(!this.#waiting.get(worker), 'a request must end the wait of the one before it')
    if (worker.isDisconnected) return Promise.resolve([])
    return new Promise(resolve => {
      const { clock, store } = this.#leader
      const timer = clock.setTimer(Math.ceil(waitMs), () => {
        // If an idle worker were forgotten between two requests, that would release its held jobs.
        if (worker.claims.size === 0 && store.meta.declined !== undefined)
          worker.expiresMs = clock.monotonicMs() + store.rules.lockMs
        this.#answer(worker)
      })
      this.#waiting.set(worker, {
        resolve,
        timer,
        hasOutcomes: request.hasOutcomes,
        owner: request.owner,
      })
    })
  }

  #answer(worker: Worker, jobs: readonly ClaimedJob[] = []): void {
    const waiting = this.#waiting.get(worker)
    if (waiting === undefined) return
    this.#waiting.delete(worker)
    waiting.timer.cancel()
    waiting.resolve(jobs)
  }
}

function waitsForSpace(outcome: JobOutcome): boolean {
  if (outcome.is === 'completed') return Boolean(outcome.enqueued?.length)
  if (outcome.is !== 'suspended') return false
  return outcome.waits.some(({ kind }) => kind === 'invoke')
}

type Answers = ClaimJobsResult['outcomes']
type Applied = Pick<ClaimJobsResult, 'outcomes' | 'jobs' | 'skipped'>

const nothing: Applied = { outcomes: [], jobs: [] }
