// Lets the members of the queue's share group work on a store. A member is a worker, a job's number
// is its offset, and acknowledgements are outcomes. As in any share group, each record has a lock
// of its own, and a change of the leader ends all locks without using an attempt.

import { totalBytes } from '@klamm/base'
import { BatchBuilder, type ErrorName, KafkaError, textHeader } from '@klamm/protocol'
import {
  addedHeader,
  type Claim,
  type ClaimedJob,
  type JobOutcome,
  jobLimits,
} from '@klamm/protocol/jobs'
import { type Suspicion, suspicions } from '@klamm/protocol/suspicion'
import type { Acknowledgement, ShareError } from '../../share/core/acknowledgements.ts'
import type { AcquireLimits } from '../../share/core/acquisition-plan.ts'
import { noOutcomes, outcomesAfter } from '../../share/core/recent-outcomes.ts'
import { type AcquiredRecords, notAcquired } from '../../share/core/share-partition-state.ts'
import type { ClaimedRecords, ShareDescription, StoreShare } from '../../share/store-shares.ts'
import { deliveredAddedAt } from '../old-clients/core/cancellations.ts'
import type { ForwardingProgress } from '../old-clients/forwarding-progress.ts'
import { claimJobs, hasClaimable } from '../rules/claiming.ts'
import { applyOutcome, claimedJob, loseAttempt, reconcile } from '../rules/outcomes.ts'
import { summaryOf } from '../rules/queries.ts'
import { recordOf } from '../serving/job-records.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import { readJob } from '../state/job.ts'
import type { Store } from '../state/store.ts'
import { isShareMember, shareWorkerPrefix, type Worker } from '../state/workers.ts'

/** How long an accepted job waits for its result, which its worker has written to a topic. */
const resultWaitMs = 5_000
/** How soon a fetch tries again while the store cannot be changed. */
const blockedRetryMs = 100

interface Member {
  /** Each session of a member is another worker. */
  readonly workerId: string
  /** By job number, in the order in which they expire. A cancelled job keeps its lock. */
  readonly locks: Map<number, { readonly start: number; readonly dueMs: number }>
  /** Resolves when the acknowledgements so far are applied. */
  applied: Promise<unknown>
}

export class ShareBridge implements LeaderPart, StoreShare {
  readonly parked = new Set<() => void>()
  readonly #leader: StoreLeader
  readonly #forwarding: ForwardingProgress
  readonly #members = new Map<string, Member>()
  #outcomes = noOutcomes
  #sessionCount = 0
  #nextDueMs = Number.POSITIVE_INFINITY
  #hasReleasedEarlier = false
  #isAcquiring = false
  #isWaking = false

  constructor(leader: StoreLeader, forwarding: ForwardingProgress) {
    this.#forwarding = forwarding
    this.#leader = leader
  }

  acquire(memberId: string, limits: AcquireLimits): ClaimedRecords | undefined {
    const leader = this.#leader
    if (!leader.isReady || !this.#hasReleasedEarlier || leader.writeError() !== undefined) {
      this.#ifLeading(() => leader.view(store => leader.callAt(store.monotonicMs + blockedRetryMs)))
      return undefined
    }
    const { counts } = leader.store.meta
    const waiting = counts.waiting
    const member = this.#open(memberId)
    this.#isAcquiring = true
    const jobs = this.#ifLeading(() =>
      leader.change(store => {
        const worker = this.#workerOf(memberId, member)
        worker.capacity = Math.min(jobLimits.capacity, worker.claims.size + limits.maxRecords)
        worker.maxSuspicion = limits.maxSuspicion ?? Number.POSITIVE_INFINITY
        const claimed = claimJobs(store, worker, limits.maxBytes)
        for (const { claim } of claimed) this.#lock(member, claim)
        return claimed
      }),
    )
    this.#isAcquiring = false
    // Waking the others after a fetch that has changed nothing would never end.
    if (counts.waiting !== waiting || jobs?.length) this.#wakeParked()
    if (!jobs?.length) return undefined
    const records = this.#ifLeading(() => leader.view(store => recordsOf(store, jobs)))
    if (records === undefined) return undefined
    leader.partition.consumed('NONE', records.sizeInBytes, leader.store.monotonicMs)
    const unsent = jobs.map(({ claim }): JobOutcome => ({ claim, is: 'released' }))
    const isCommitted = leader.committed().then(
      () => true,
      () => this.#settle(member, unsent) && false,
    )
    return { ...records, isCommitted }
  }

  /** Applies all of the acknowledgements or none. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
  ): ShareError | Promise<ErrorName> {
    const leader = this.#leader
    const member = this.#members.get(memberId)
    if (member === undefined) return notAcquired(acknowledgements[0]?.first ?? 0)
    const held = this.#ifLeading(() => leader.view(() => this.#held(member, acknowledgements)))
    if (held === undefined) return Promise.resolve('NOT_LEADER_OR_FOLLOWER')
    if ('error' in held) return held
    const outcomes: JobOutcome[] = []
    const waitMs = held.some(([, { type }]) => type === 'accept') ? resultWaitMs : 0
    this.#workerOf(memberId, member, waitMs)
    for (const [claim, acknowledgement] of held) {
      const isRenewal = acknowledgement.type === 'renew'
      this.#lock(member, claim, isRenewal ? 0 : waitMs)
      if (!isRenewal) outcomes.push(outcomeOf(claim, acknowledgement))
    }
    if (outcomes.length === 0) return Promise.resolve('NONE')
    const failed = (): ErrorName =>
      leader.isLeading ? 'COORDINATOR_NOT_AVAILABLE' : 'NOT_LEADER_OR_FOLLOWER'
    const apply = (hasResults: boolean): Promise<ErrorName> => {
      if (!this.#settle(member, outcomes, hasResults)) return Promise.resolve(failed())
      this.#outcomes = outcomesAfter(this.#outcomes, acknowledgements, leader.store.nowMs)
      return leader.committed().then(() => 'NONE', failed)
    }
    if (waitMs === 0) return apply(true)
    // A queue's worker accepts a job after it has written the result, or has read a cancellation.
    const caughtUp = this.#forwarding.caughtUp(['job-events', 'job-control'], waitMs)
    const result = caughtUp.then(apply)
    member.applied = Promise.all([member.applied, caughtUp]).then(() => undefined)
    return result
  }

  /** The member's session has ended, so its jobs have lost their attempt. */
  release(memberId: string): void {
    const member = this.#members.get(memberId)
    this.#members.delete(memberId)
    void member?.applied.then(() => {
      const worker = this.#leader.store.workers.byId.get(member.workerId)
      if (worker === undefined) return
      worker.isDisconnected = true
      worker.expiresMs = 0
      this.#leader.callAt(0)
    })
  }

  /**
   * No offset of the log stands for an unfinished job. The `getWaiting` of an older client reads
   * the unfinished offsets: it gets none if no job is due, and else one, whose fetch fails.
   */
  describe(store: Store): ShareDescription {
    const { counts, oldestWaitingAt = -1, lastError } = summaryOf(store)
    const { highWatermark: endOffset, lastStableOffset } = this.#leader.partition
    const hasDueJobs = counts.waiting + counts.active > 0
    const failure = lastError && { lastFailureMs: lastError.at, lastError: lastError.error }
    return {
      ...this.#outcomes,
      ...failure,
      startOffset: hasDueJobs ? Math.max(0, lastStableOffset - 1) : endOffset,
      endOffset,
      waiting: counts.waiting,
      active: counts.active,
      backingOff: counts.delayed + counts.blocked + counts.suspended,
      deadLettering: 0,
      oldestWaitingTimestamp: oldestWaitingAt,
      finished: hasDueJobs ? [] : [{ first: endOffset, end: Number.MAX_SAFE_INTEGER }],
    }
  }

  beforeCommit(): void {
    if (this.parked.size === 0 || !hasClaimable(this.#leader.store, 0)) return
    if (!this.#isAcquiring) this.#wakeParked()
  }

  step(mayChange: boolean): number | undefined {
    if (!mayChange) return undefined
    const { store } = this.#leader
    if (!this.#hasReleasedEarlier) this.#releaseEarlier(store)
    if (store.monotonicMs >= this.#nextDueMs) {
      this.#nextDueMs = Number.POSITIVE_INFINITY
      for (const member of this.#members.values()) this.#expire(store, member)
    }
    return Number.isFinite(this.#nextDueMs) ? this.#nextDueMs : undefined
  }

  close(): void {
    this.#wakeParked()
  }

  #open(memberId: string): Member {
    let member = this.#members.get(memberId)
    if (member === undefined) {
      member = {
        workerId: `${shareWorkerPrefix}${this.#sessionCount++}`,
        locks: new Map(),
        applied: Promise.resolve(),
      }
      this.#members.set(memberId, member)
    }
    return member
  }

  /** Also renews the worker's lease, which outlasts each of its locks. */
  #workerOf(memberId: string, { workerId }: Member, extraMs = 0): Worker {
    const { workers, monotonicMs, rules } = this.#leader.store
    const worker = workers.open(workerId, `share consumer ${memberId}`, 0)
    worker.hasCalled = true
    worker.revoked = []
    worker.expiresMs = Math.max(worker.expiresMs, monotonicMs + rules.lockMs + extraMs)
    return worker
  }

  #lock({ locks }: Member, [number, start]: Claim, extraMs = 0): void {
    const { monotonicMs, rules } = this.#leader.store
    const dueMs = monotonicMs + rules.lockMs + extraMs
    locks.delete(number)
    locks.set(number, { start, dueMs })
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    this.#leader.callAt(dueMs)
  }

  /** A cancelled job counts as held, so that it does not fail the acknowledgements of others. */
  #held({ locks, workerId }: Member, acknowledgements: readonly Acknowledgement[]) {
    const { store } = this.#leader
    const claims = store.workers.byId.get(workerId)?.claims
    const held: (readonly [Claim, Acknowledgement])[] = []
    for (const each of acknowledgements) {
      // A gap may span offsets that the member does not hold.
      const isGap = each.type === 'gap'
      const end = isGap ? Math.min(each.end, each.first + jobLimits.items) : each.end
      for (let number = each.first; number < end; number++) {
        const start = locks.get(number)?.start
        const job = start === claims?.get(number) ? undefined : readJob(store, number)
        const isLost = job !== undefined && (job.state !== 'cancelled' || job.start !== start)
        if (start !== undefined && !isLost) held.push([[number, start], each])
        else if (!isGap) return notAcquired(number)
      }
    }
    return held
  }

  /** Returns false if the store cannot be changed now. */
  #settle(
    { locks, workerId }: Member,
    outcomes: readonly JobOutcome[],
    hasResults = true,
  ): boolean {
    const leader = this.#leader
    const apply = (store: Store): true => {
      const worker = store.workers.byId.get(workerId)
      for (const outcome of outcomes) {
        locks.delete(outcome.claim[0])
        const result = store.workers.results.get(outcome.claim[0]) ?? (hasResults ? {} : unread)
        const full = outcome.is === 'completed' ? { ...outcome, ...result } : outcome
        if (worker !== undefined) applyOutcome(store, worker, full)
        leader.spill()
      }
      return true
    }
    return leader.writeError() === undefined && this.#ifLeading(() => leader.change(apply)) === true
  }

  #expire(store: Store, { locks, workerId }: Member): void {
    const expired: Claim[] = []
    for (const [number, { start, dueMs }] of locks) {
      if (dueMs > store.monotonicMs) {
        this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
        break
      }
      locks.delete(number)
      expired.push([number, start])
    }
    const worker = store.workers.byId.get(workerId)
    for (const claim of expired) {
      const job = claimedJob(store, claim)
      if (job && worker) loseAttempt(store, job, worker, expired.length === 1)
      this.#leader.spill()
    }
  }

  /** The members of an earlier leader have lost their sessions, and with them their locks. */
  #releaseEarlier(store: Store): void {
    this.#hasReleasedEarlier = true
    for (const worker of store.workers.byId.values()) {
      if (!isShareMember(worker)) continue
      reconcile(store, worker, [])
      store.workers.byId.delete(worker.id)
      this.#leader.spill()
    }
  }

  #wakeParked(): void {
    if (this.#isWaking || this.parked.size === 0) return
    this.#isWaking = true
    void Promise.resolve().then(() => {
      const leader = this.#leader
      this.#isWaking = false
      for (const retry of [...this.parked]) {
        if (this.#ifLeading(() => leader.view(store => hasClaimable(store, 0))) === false) break
        retry()
      }
    })
  }

  /** Undefined if the leader has gone, or has failed during `work`. */
  #ifLeading<T>(work: () => T): T | undefined {
    try {
      return work()
    } catch (error) {
      if (error instanceof KafkaError) return undefined
      throw error
    }
  }
}

const unread = { error: "its result could not be read from the queue's topic of events" }

const errors = {
  release: 'The consumer released the record.',
  reject: 'The consumer rejected the record.',
  gap: 'The consumer reported that it has not received the record.',
}

function outcomeOf(claim: Claim, acknowledgement: Acknowledgement): JobOutcome {
  const { type, error, stack, isNotAttempted } = acknowledgement
  if (type === 'accept' || type === 'renew') return { claim, is: 'completed' }
  if (type === 'release' && isNotAttempted) return { claim, is: 'released' }
  return { claim, is: 'failed', error: error ?? errors[type], stack, isFinal: type !== 'release' }
}

/** One batch for each run of consecutive numbers, in ascending order, as clients expect. */
function recordsOf(store: Store, jobs: readonly ClaimedJob[]): Omit<ClaimedRecords, 'isCommitted'> {
  const batches: { readonly baseOffset: number; readonly builder: BatchBuilder }[] = []
  const acquired: AcquiredRecords[] = []
  for (const job of [...jobs].sort((a, b) => a.claim[0] - b.claim[0])) {
    const [offset] = job.claim
    const last = acquired.at(-1)
    const follows = last?.lastOffset === offset - 1
    if (!follows) batches.push({ baseOffset: offset, builder: new BatchBuilder() })
    const record = recordOf({ id: job.id, name: job.name, payload: job }, job.timestamp)
    let { headers } = record
    const addedAt = deliveredAddedAt(store, job.id, job.headers)
    if (addedAt !== undefined) {
      headers = [
        ...headers.filter(({ key }) => key !== addedHeader),
        textHeader(addedHeader, addedAt),
      ]
    }
    batches.at(-1)?.builder.append({ ...record, headers })
    const deliveryCount = job.attemptsMade + 1
    const suspicion = (job.suspicion ?? suspicions.none) as Suspicion
    const joins = follows && last.deliveryCount === deliveryCount && last.suspicion === suspicion
    if (joins) acquired.pop()
    const firstOffset = joins ? last.firstOffset : offset
    acquired.push({ firstOffset, lastOffset: offset, deliveryCount, suspicion })
  }
  const chunks = batches.map(({ baseOffset, builder }) => builder.build({ baseOffset }))
  return { acquired, recordCount: jobs.length, chunks, sizeInBytes: totalBytes(chunks) }
}
