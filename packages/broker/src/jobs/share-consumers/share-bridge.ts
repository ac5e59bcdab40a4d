// Lets the members of the queue's share group work on a store. A member is a worker, a job's number
// is its offset, and acknowledgements are outcomes. As in any share group, each record has a lock
// of its own, and a change of the leader ends all locks without using an attempt.
//
// Other clients than Klamm's do not renew a lock while their application works. The leader extends
// it for as long as the member is in the group (invariant JOB-40).

import { BufferOwner, giveTo, release, unlessThrown } from '@klamm/base'
import { type ErrorName, KafkaError } from '@klamm/protocol'
import { type Claim, type JobOutcome, jobLimits } from '@klamm/protocol/jobs'
import type { Acknowledgement, ShareError } from '../../share/core/acknowledgements.ts'
import { noOutcomes, outcomesAfter } from '../../share/core/recent-outcomes.ts'
import { notAcquired } from '../../share/core/share-partition-state.ts'
import type {
  ClaimedRecords,
  ClaimLimits,
  ShareClient,
  ShareDescription,
  StoreShare,
} from '../../share/store-shares.ts'
import type { ForwardingProgress } from '../forwarding/forwarding-progress.ts'
import { claimJobs, hasClaimable } from '../rules/claiming.ts'
import { applyOutcome, claimedJob, loseAttempt, reconcile } from '../rules/outcomes.ts'
import { summaryOf } from '../rules/queries.ts'
import { retainData } from '../serving/logged-data.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import { readJob } from '../state/job.ts'
import type { Store } from '../state/store.ts'
import { isShareMember, type Report, shareWorkerPrefix, type Worker } from '../state/workers.ts'
import { BatchSize } from './batch-size.ts'
import { recordsOf } from './delivered-records.ts'
import { type GroupMembers, memberCheckMs } from './group-members.ts'

/** How long an acknowledged job waits for its report, which its worker has written to a topic. */
const resultWaitMs = 5_000
/**
 * Another client's report may turn its acceptance into a failure, so that waits this much longer:
 * beyond a failover, and within the 30 s of a client's request.
 */
const outageWaitMs = 20_000
/** How soon a fetch tries again while the store cannot be changed. */
const blockedRetryMs = 100

/** Times are monotonic. */
interface Lock {
  /** Of the job's claim. */
  readonly start: number
  /** The number of the member's fetch that has delivered the job. */
  readonly fetch: number
  readonly sinceMs: number
  /** When it expires, unless the leader extends it. */
  dueMs: number
  /** The leader extends it at most until this time; 0 once the client has acknowledged it. */
  limitMs: number
}

interface Member {
  readonly id: string
  /** Each session of a member is another worker. */
  readonly workerId: string
  /** The highest version of the jobs that it takes. */
  readonly version: number
  client: ShareClient
  /** By job number. A cancelled job keeps its lock. */
  readonly locks: Map<number, Lock>
  fetchCount: number
  /** Only for a member that leaves the size to the store. */
  batches?: BatchSize
  /**
   * The locks from earlier fetches are not extended. The client has acknowledged a later job or
   * has opened a new session, so it may have dropped those records.
   */
  currentFetch: number
  /** Resolves when the acknowledgements so far are applied. */
  applied: Promise<unknown>
}

export class ShareBridge implements LeaderPart, StoreShare {
  readonly parked = new Set<() => void>()
  readonly #leader: StoreLeader
  readonly #forwarding: ForwardingProgress
  readonly #members = new Map<string, Member>()
  readonly #group: GroupMembers
  /** Of the members. Jobs above it wake no fetch. */
  #highestVersion = 0
  #outcomes = noOutcomes
  #sessionCount = 0
  #nextDueMs = Number.POSITIVE_INFINITY
  #hasReleasedEarlier = false
  #isAcquiring = false
  #isWaking = false
  /** Whether a member has accepted a job that it had reported as failed. */
  #acceptsFailures = false

  constructor(leader: StoreLeader, forwarding: ForwardingProgress, group: GroupMembers) {
    this.#group = group
    this.#forwarding = forwarding
    this.#leader = leader
  }

  acquire(
    memberId: string,
    client: ShareClient,
    limits: ClaimLimits,
    owner: BufferOwner | undefined,
  ): ClaimedRecords | undefined {
    const leader = this.#leader
    const member = this.#open(memberId, client)
    if (!leader.isReady || !this.#hasReleasedEarlier || leader.writeError() !== undefined) {
      this.#ifLeading(() => leader.view(store => leader.callAt(store.monotonicMs + blockedRetryMs)))
      return undefined
    }
    const { counts } = leader.store.meta
    const waiting = counts.waiting
    using claimedData = new BufferOwner()
    this.#isAcquiring = true
    const jobs = this.#ifLeading(() =>
      leader.change(store => {
        const worker = this.#workerOf(member)
        if (limits.isDefault) member.batches ??= new BatchSize()
        const batch = limits.isDefault ? member.batches?.next(store.monotonicMs) : undefined
        const size = Math.min(limits.maxRecords, batch?.size ?? limits.maxRecords)
        worker.capacity = Math.min(jobLimits.capacity, worker.claims.size + size)
        worker.maxSuspicion = limits.maxSuspicion ?? Number.POSITIVE_INFINITY
        const claimed = claimJobs(store, worker, limits.maxBytes, batch?.fits)
        retainData(claimed, claimedData)
        member.batches?.delivered(
          claimed.map(({ name }) => name),
          store.monotonicMs,
        )
        // The jobs of one fetch are acknowledged together, so they share their timeouts.
        const sinceMs = store.monotonicMs
        let limitMs = sinceMs
        for (const { rules } of claimed) limitMs += rules?.timeoutMs ?? Number.POSITIVE_INFINITY
        for (const [number, start] of claimed.map(({ claim }) => claim)) {
          const dueMs = this.#lockEndMs()
          member.locks.set(number, { start, fetch: member.fetchCount, sinceMs, dueMs, limitMs })
        }
        return claimed
      }),
    )
    this.#isAcquiring = false
    // Waking the others after a fetch that has changed nothing would never end.
    if (counts.waiting !== waiting || jobs?.length) this.#wakeParked()
    if (!jobs?.length) return undefined
    const records = this.#ifLeading(() =>
      leader.view(store => recordsOf(store, jobs, client.isKlamm, leader.buffers)),
    )
    if (records === undefined) return undefined
    for (const chunk of records.chunks) {
      giveTo(owner, chunk)
      release(chunk)
    }
    leader.partition.consumed('NONE', records.sizeInBytes, leader.store.monotonicMs)
    const unsent = jobs.map(({ claim }): JobOutcome => ({ claim, is: 'released' }))
    const isCommitted = leader.committed().then(
      () => true,
      () => {
        // The client never gets these jobs, so their locks must end even if this change fails.
        if (!this.#settle(member, unsent)) member.currentFetch = member.fetchCount + 1
        return false
      },
    )
    return { ...records, isCommitted }
  }

  busySinceMs(memberId: string, client: ShareClient): number | undefined {
    const member = this.#members.get(memberId)
    if (member?.client !== client) return undefined
    const isOpen = (lock: Lock): boolean => lock.limitMs > 0 && lock.fetch >= member.currentFetch
    return [...member.locks.values()].findLast(isOpen)?.sinceMs
  }

  /** Applies all of the acknowledgements or none. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
  ): ShareError | Promise<ErrorName> {
    const leader = this.#leader
    const member = this.#members.get(memberId)
    if (member === undefined) return notAcquired(acknowledgements[0]?.first ?? 0)
    if (!member.client.isKlamm) stopExtending(member, acknowledgements)
    const held = this.#ifLeading(() => leader.view(() => this.#held(member, acknowledgements)))
    if (held === undefined) return Promise.resolve('NOT_LEADER_OR_FOLLOWER')
    if ('error' in held) return held
    const outcomes: JobOutcome[] = []
    // Klamm's client puts the reason for a failure into the acknowledgement.
    const mayHaveReport = ({ type }: Acknowledgement): boolean =>
      member.client.isKlamm ? type === 'accept' : type !== 'renew'
    const waitMs = held.some(([, each]) => mayHaveReport(each)) ? resultWaitMs : 0
    const mayHideFailure = !member.client.isKlamm && held.some(([, { type }]) => type === 'accept')
    this.#workerOf(member, waitMs)
    for (const [claim, acknowledgement, lock] of held) {
      const isRenewal = acknowledgement.type === 'renew'
      lock.dueMs = this.#lockEndMs(isRenewal ? 0 : waitMs + (mayHideFailure ? outageWaitMs : 0))
      if (!isRenewal) outcomes.push(outcomeOf(claim, acknowledgement))
    }
    if (outcomes.length === 0) return Promise.resolve('NONE')
    if (member.batches && [...member.locks.values()].every(({ limitMs }) => limitMs === 0)) {
      member.batches.finished(leader.store.monotonicMs)
    }
    const failed = (): ErrorName =>
      leader.isLeading ? 'COORDINATOR_NOT_AVAILABLE' : 'NOT_LEADER_OR_FOLLOWER'
    const apply = (hasResults: boolean): Promise<ErrorName> => {
      if (!this.#settle(member, outcomes, hasResults)) return Promise.resolve(failed())
      this.#outcomes = outcomesAfter(this.#outcomes, acknowledgements, leader.store.nowMs)
      return leader.committed().then(() => 'NONE', failed)
    }
    if (waitMs === 0) return apply(true)
    // A worker accepts a job after it has written the result. Until it notices a migration, it also
    // accepts one whose cancellation it has read.
    const topics = ['job-events', 'job-control'] as const
    const caughtUp = mayHideFailure
      ? this.#forwarding.caughtUpAfterOutage(topics, waitMs, outageWaitMs)
      : this.#forwarding.caughtUp(topics, waitMs)
    const result = caughtUp.then(apply)
    member.applied = Promise.all([member.applied, caughtUp]).then(() => undefined)
    return result
  }

  /** The member's session has ended, so its jobs have lost their attempt. */
  release(memberId: string): void {
    const member = this.#members.get(memberId)
    this.#members.delete(memberId)
    if (member?.version) {
      this.#highestVersion = Math.max(
        0,
        ...Array.from(this.#members.values(), each => each.version),
      )
    }
    void member?.applied.then(() => {
      const worker = this.#leader.store.workers.byId.get(member.workerId)
      if (worker === undefined) return
      worker.isDisconnected = true
      worker.expiresMs = 0
      this.#leader.callAt(0)
    })
  }

  /** No offset of the log stands for an unfinished job. */
  describe(store: Store): ShareDescription {
    const { counts, oldestWaitingAt = -1, lastError } = summaryOf(store)
    const { highWatermark: endOffset } = this.#leader.partition
    const failure = lastError && { lastFailureMs: lastError.at, lastError: lastError.error }
    return {
      ...this.#outcomes,
      ...failure,
      startOffset: endOffset,
      endOffset,
      waiting: counts.waiting,
      active: counts.active,
      backingOff: counts.delayed + counts.blocked + counts.suspended,
      deadLettering: 0,
      oldestWaitingTimestamp: oldestWaitingAt,
      finished: [{ first: endOffset, end: Number.MAX_SAFE_INTEGER }],
    }
  }

  beforeCommit(): void {
    if (this.parked.size === 0 || !hasClaimable(this.#leader.store, this.#highestVersion, {}))
      return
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
    this.#group.close()
    this.#wakeParked()
  }

  #open(id: string, client: ShareClient): Member {
    let member = this.#members.get(id)
    if (member === undefined) {
      member = {
        id,
        workerId: `${shareWorkerPrefix}${this.#sessionCount++}`,
        version: versionIn(client.id),
        client,
        locks: new Map(),
        fetchCount: 0,
        currentFetch: 0,
        applied: Promise.resolve(),
      }
      this.#members.set(id, member)
      this.#highestVersion = Math.max(this.#highestVersion, member.version)
    }
    member.fetchCount += 1
    if (member.client !== client) member.currentFetch = member.fetchCount
    member.client = client
    return member
  }

  /** Also renews the worker's lease, which outlasts each of its locks. */
  #workerOf({ id, workerId, version, client }: Member, extraMs = 0): Worker {
    const { workers, monotonicMs, rules } = this.#leader.store
    const worker = workers.open(workerId, `share consumer ${id}`, 0, version)
    const leaseMs = client.isKlamm ? rules.lockMs + extraMs : Number.POSITIVE_INFINITY
    worker.hasCalled = true
    worker.revoked = []
    worker.expiresMs = Math.max(worker.expiresMs, monotonicMs + leaseMs)
    return worker
  }

  /** The end of a lock that starts now. Requests a step for that time. */
  #lockEndMs(extraMs = 0): number {
    const { monotonicMs, rules } = this.#leader.store
    const dueMs = monotonicMs + rules.lockMs + extraMs
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    this.#leader.callAt(dueMs)
    return dueMs
  }

  /** A cancelled job counts as held, so that it does not fail the acknowledgements of others. */
  #held({ locks, workerId }: Member, acknowledgements: readonly Acknowledgement[]) {
    const { store } = this.#leader
    const claims = store.workers.byId.get(workerId)?.claims
    const held: (readonly [Claim, Acknowledgement, Lock])[] = []
    for (const each of acknowledgements) {
      // A gap may span offsets that the member does not hold.
      const isGap = each.type === 'gap'
      const end = isGap ? Math.min(each.end, each.first + jobLimits.items) : each.end
      for (let number = each.first; number < end; number++) {
        const lock = locks.get(number)
        const start = lock?.start
        const job = start === claims?.get(number) ? undefined : readJob(store, number)
        const isLost = job !== undefined && (job.state !== 'cancelled' || job.start !== start)
        if (lock !== undefined && !isLost) held.push([[number, lock.start], each, lock])
        else if (!isGap) return notAcquired(number)
      }
    }
    return held
  }

  /** Returns false if the store cannot be changed now. */
  #settle(
    { locks, workerId, client }: Member,
    outcomes: readonly JobOutcome[],
    hasResults = true,
  ): boolean {
    const leader = this.#leader
    const apply = (store: Store): true => {
      const worker = store.workers.byId.get(workerId)
      for (const outcome of outcomes) {
        locks.delete(outcome.claim[0])
        const report = store.workers.results.get(outcome.claim[0])
        const isForeignAccept = outcome.is === 'completed' && !client.isKlamm
        this.#acceptsFailures ||= isForeignAccept && report?.hasFailed === true
        const assumed = isForeignAccept && this.#acceptsFailures ? undecided : unread
        const full = withReport(outcome, report ?? (hasResults ? undefined : assumed))
        if (worker !== undefined) applyOutcome(store, worker, full)
        leader.spill()
      }
      return true
    }
    return leader.writeError() === undefined && this.#ifLeading(() => leader.change(apply)) === true
  }

  #expire(store: Store, member: Member): void {
    const { monotonicMs } = store
    const expired: [Claim, reason: string | undefined][] = []
    for (const [number, lock] of member.locks) {
      const isDue = lock.dueMs <= monotonicMs
      const reason = isDue ? this.#whyExpired(member, lock, monotonicMs) : undefined
      if (reason === undefined) {
        const nextMs = isDue ? monotonicMs + memberCheckMs : lock.dueMs
        this.#nextDueMs = Math.min(this.#nextDueMs, nextMs)
        member.client.keepAlive()
      } else {
        member.locks.delete(number)
        expired.push([[number, lock.start], member.client.isKlamm ? undefined : reason])
      }
    }
    const worker = store.workers.byId.get(member.workerId)
    for (const [claim, reason] of expired) {
      const job = claimedJob(store, claim)
      if (job && worker) loseAttempt(store, job, worker, expired.length === 1, reason)
      this.#leader.spill()
    }
  }

  /** For a lock that is due. Undefined if the leader extends it. */
  #whyExpired({ id, client, currentFetch }: Member, lock: Lock, nowMs: number): string | undefined {
    if (client.isKlamm || lock.fetch < currentFetch || lock.limitMs === 0) return expiries.dropped
    if (nowMs >= lock.limitMs) return expiries.timeout
    return this.#group.mayBeAlive(id, lock.dueMs) ? undefined : expiries.left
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
      const hasJobs = (store: Store): boolean => hasClaimable(store, this.#highestVersion, {})
      this.#isWaking = false
      for (const retry of [...this.parked]) {
        if (this.#ifLeading(() => leader.view(hasJobs)) === false) break
        retry()
      }
    })
  }

  /** Undefined if the leader has gone, or has failed during `work`. */
  #ifLeading<T>(work: () => T): T | undefined {
    return unlessThrown(KafkaError, work)
  }
}

const unread = { error: "its result could not be read from the queue's topic of events" }
const undecided = {
  hasFailed: true,
  error:
    "its outcome is unknown: its report could not be read, and the queue's consumers also accept jobs that have failed",
}

const expiries = {
  dropped:
    'the lock expired: the consumer did not acknowledge the job, or its acknowledgement failed',
  timeout: 'the lock expired: the job has exceeded its timeout',
  left:
    'the lock expired: the consumer is no longer known to be in its group; ' +
    'it has stopped, or the job took longer than its max.poll.interval.ms',
}

const errors = {
  release: 'The consumer released the record.',
  reject: 'The consumer rejected the record.',
  gap: 'The consumer reported that it has not received the record.',
}

function outcomeOf(claim: Claim, acknowledgement: Acknowledgement): JobOutcome {
  const { type, error, isNotAttempted } = acknowledgement
  if (type === 'accept' || type === 'renew') return { claim, is: 'completed' }
  if (type === 'release' && isNotAttempted) return { claim, is: 'released' }
  return { claim, is: 'failed', error: error ?? errors[type], isFinal: type !== 'release' }
}

/** `report` is what the consumer has written to the queue's events before it acknowledged. */
function withReport(outcome: JobOutcome, report: Report | undefined): JobOutcome {
  if (report === undefined || outcome.is === 'released') return outcome
  const { result, error, hasFailed } = report
  if (!hasFailed) return outcome.is === 'completed' ? { ...outcome, result, error } : outcome
  if (outcome.is === 'failed') return { ...outcome, error: error || outcome.error }
  // The worker should have released the job, but a known failure must not count as a success.
  return { claim: outcome.claim, is: 'failed', error: error || 'The consumer reported a failure.' }
}

/** A client forgets the records that it has acknowledged, even if the acknowledgement fails. */
function stopExtending(member: Member, acknowledgements: readonly Acknowledgement[]): void {
  let at = 0
  for (const [number, lock] of [...member.locks].sort(([a], [b]) => a - b)) {
    while ((acknowledgements[at]?.end ?? Number.POSITIVE_INFINITY) <= number) at += 1
    const each = acknowledgements[at]
    if (each === undefined || each.first > number || each.type === 'renew') continue
    lock.limitMs = 0
    member.currentFetch = Math.max(member.currentFetch, lock.fetch)
  }
}

/** A worker states its version in its client id, as in `billing-job-version-7`. */
function versionIn(clientId: string): number {
  return Math.min(jobLimits.version, Number(/job-version-(\d+)/.exec(clientId)?.[1] ?? 0))
}
