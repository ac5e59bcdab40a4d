// Sends new jobs to their partitions, in the order of the calls. A call waits while ids are checked
// in the other partitions, and while earlier jobs are routed again because partitions were added.
// One whose id another client is adding waits aside, with the later calls for its ids and keys.

import { assert } from '@klamm/base'
import type { NewJob } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { deliveryMs } from '../common/limits.ts'
import { hasCode } from '../errors/errors.ts'
import { addedAtIn } from '../payloads/job-headers.ts'
import type { Outcomes } from '../store/operations.ts'
import type { Store } from '../store/store.ts'
import {
  type CheckedIds,
  checkIds,
  findReplaced,
  type IdToCheck,
  type Replaced,
} from './id-checks.ts'

export interface RoutedJob {
  readonly id: string
  duplicate: boolean
  readonly partition: number
  /** False for the duplicate of a job that is still being sent. */
  readonly isStored: boolean
}

/** A client that has held an id for this long may be dead, so another one goes ahead. */
const takeOverMs = 2_000
/** The longest pause before a contested id is checked again. */
const maxRetryMs = 200

/** What the calls of one round have learnt from the other partitions. */
interface Checks {
  /** The first job with each deduplicated id. */
  readonly owners: Map<string, NewJob>
  /** The partition to which the first job with each such id has been sent. */
  readonly placed: Map<string, number>
  ids?: CheckedIds
  replaced?: Replaced
  failure?: unknown
}

interface Call {
  readonly number: number
  readonly jobs: readonly NewJob[]
  readonly receipts: RoutedJob[]
  /** The indexes of the jobs that are to be sent again. Undefined until all were sent once. */
  refused: Set<number> | undefined
  /** A refused job whose intent another client has ended. */
  outrun: NewJob | undefined
  /** Since when one of its ids has been contested, on the monotonic clock. */
  contestedMs: number | undefined
  failure: unknown
  readonly promise: Promise<unknown>
  readonly resolve: (receipts: RoutedJob[]) => void
  readonly reject: (error: unknown) => void
}

export class JobRouter {
  readonly #store: Store
  #waiting: Call[] = []
  /** The calls that wait for a contested id, and their `namesOf`. */
  readonly #parked: Call[] = []
  readonly #parkedNames = new Set<string>()
  /** The calls whose ids are being checked, which may have to wait for space. */
  #checking: readonly Call[] = []
  #isRetryDue = false
  #isSending = false
  /** Resolves when the calls in `#waiting` have sent their jobs. */
  #round: ReturnType<typeof Promise.withResolvers<void>> | undefined
  #callCount = 0
  /** The number of partitions by which the jobs in flight were routed. */
  #count: number
  /** Whether a broker has refused that number. */
  #isStale = false
  /** This many partitions are known to have the changes that were kept for an outbox's jobs. */
  #keptIn = 1
  #inFlight = 0
  #onIdle: (() => void) | undefined

  constructor(store: Store) {
    this.#store = store
    this.#count = store.leaders.count
  }

  /** Resolves when the calls so far have sent their jobs, or those with the id. */
  sent(id?: string): Promise<void> | undefined {
    const whenUnparked = async (): Promise<void> => {
      const isMeant = ({ jobs }: Call): boolean => jobs.some(job => (id ?? job.id) === job.id)
      await Promise.allSettled(this.#parked.filter(isMeant).map(({ promise }) => promise))
    }
    if (!this.#isSending) return this.#parked.length === 0 ? undefined : whenUnparked()
    this.#round ??= Promise.withResolvers()
    return this.#round.promise.then(whenUnparked)
  }

  /** Like `sent`, but in a full store only the calls that have the id count. */
  sentUnlessFull(id?: string): Promise<void> | undefined {
    if (this.#store.operations.aside.pendingLength === 0) return this.sent(id)
    const calls = [...this.#checking, ...this.#waiting, ...this.#parked]
    return calls.some(({ jobs }) => jobs.some(job => job.id === id)) ? this.sent(id) : undefined
  }

  send(jobs: readonly NewJob[]): Promise<RoutedJob[]> {
    const { promise, resolve, reject } = Promise.withResolvers<RoutedJob[]>()
    const call: Call = {
      number: this.#callCount++,
      jobs,
      receipts: [],
      refused: undefined,
      outrun: undefined,
      contestedMs: undefined,
      failure: undefined,
      promise,
      resolve,
      reject,
    }
    try {
      this.#store.operations.requireRoom()
      const needsCheck = this.#count > 1 && jobs.some(job => this.#needsCheck(job))
      const mustWait = needsCheck || this.#count !== this.#store.leaders.count
      if (mustWait || this.#isSending || this.#parked.length > 0) this.#wait(call)
      else this.#dispatch(call, undefined)
    } catch (error) {
      reject(error)
    }
    return promise
  }

  #wait(call: Call): void {
    this.#store.operations.pendingLength += lengthOf(call)
    this.#waiting.push(call)
    void this.#sendWaiting()
  }

  async #sendWaiting(): Promise<void> {
    if (this.#isSending) return
    const { leaders, operations } = this.#store
    this.#isSending = true
    do {
      // The calls of one tick share their requests.
      await undefined
      let failure: unknown
      if (this.#isStale || this.#count !== leaders.count) {
        failure = await this.#adoptCount().catch((error: unknown) => error)
      }
      if (this.#isRetryDue) {
        this.#isRetryDue = false
        this.#parkedNames.clear()
        this.#waiting = this.#waiting.concat(this.#parked.splice(0))
      }
      const [calls, round] = [this.#waiting.sort((a, b) => a.number - b.number), this.#round]
      this.#waiting = []
      this.#round = undefined
      this.#checking = calls
      if (failure === undefined) await this.#checkAndDispatch(calls)
      else for (const { reject } of calls) reject(failure)
      this.#checking = []
      for (const call of calls) operations.pendingLength -= lengthOf(call)
      round?.resolve()
    } while (
      this.#waiting.length > 0 ||
      this.#isStale ||
      this.#isRetryDue ||
      this.#round !== undefined
    )
    this.#isSending = false
  }

  /** Brokers refuse the jobs in flight too, and later ones must not overtake them. */
  async #adoptCount(): Promise<void> {
    if (this.#inFlight > 0) {
      await new Promise<void>(resolve => {
        this.#onIdle = resolve
      })
      this.#onIdle = undefined
    }
    const wasRefused = this.#isStale
    this.#isStale = false
    if (wasRefused) await this.#store.leaders.waitForOtherCount(this.#count)
    this.#count = this.#store.leaders.count
  }

  /** Never rejects. A failed check fails only the calls that needed it. */
  async #checkAndDispatch(all: readonly Call[]): Promise<void> {
    const calls = all.filter(call => !this.#parkBehindOthers(call))
    const checks = await this.#check(calls)
    const { ids, owners, failure } = checks
    for (const call of calls) {
      const named = unsentOf(call).filter(job => this.#needsCheck(job))
      const contested = named.find(({ id, dedup }) => dedup && ids?.contested.has(id))
      if (named.length > 0 && failure !== undefined) call.reject(failure)
      else if (contested !== undefined) this.#retryLater(call, contested)
      else if (!this.#parkBehindOthers(call)) {
        this.#dispatch(call, checks)
        continue
      }
      // Two clients that kept their ids while they wait could wait for each other.
      for (const job of named) if (owners.get(job.id) === job) ids?.release(job.id)
    }
  }

  #needsCheck(job: NewJob): boolean {
    return this.#needsIdCheck(job) || this.#needsKept(job)
  }

  #needsKept({ once }: NewJob): boolean {
    return once !== undefined && this.#keptIn !== this.#count
  }

  /** A job that was cancelled in an outbox must not reach a new partition before that news. */
  async #waitForKept(): Promise<void> {
    const { leaders } = this.#store
    const partitions = this.#count
    if (!(await leaders.poll(0, { op: 'keptIn', partitions }, deliveryMs))) {
      const problem = `its new partitions have not got the kept cancellations and signals`
      const message = `queue ${leaders.name}: ${problem} within ${deliveryMs} ms; try again`
      throw new KafkaError('ERR_DELIVERY_TIMEOUT', message)
    }
    this.#keptIn = partitions
  }

  #needsIdCheck({ dedup }: NewJob): boolean {
    return this.#count !== 1 && dedup !== undefined
  }

  async #check(calls: readonly Call[]): Promise<Checks> {
    const checks: Checks = { owners: new Map(), placed: new Map() }
    const [named, replacing] = [new Map<string, IdToCheck>(), new Map<string, number>()]
    const nowMs = this.#store.leaders.core.env.clock.monotonicMs()
    for (const call of calls) {
      const takesOver = nowMs - (call.contestedMs ?? nowMs) >= takeOverMs
      for (const job of unsentOf(call).filter(each => this.#needsIdCheck(each))) {
        if (job.dedup === 0) replacing.set(job.id, this.#partitionOf(job))
        else if (!named.has(job.id)) {
          named.set(job.id, { target: this.#partitionOf(job), takesOver })
          checks.owners.set(job.id, job)
        }
      }
    }
    try {
      if (calls.some(({ jobs }) => jobs.some(job => this.#needsKept(job))))
        await this.#waitForKept()
      if (replacing.size > 0)
        checks.replaced = await findReplaced(this.#store, replacing, this.#count)
      if (named.size > 0) checks.ids = await checkIds(this.#store, named, this.#count)
    } catch (error) {
      checks.failure = error
    }
    return checks
  }

  #retryLater(call: Call, contested: NewJob): void {
    const nowMs = this.#store.leaders.core.env.clock.monotonicMs()
    call.contestedMs ??= nowMs
    if (nowMs - call.contestedMs >= deliveryMs) call.reject(this.#contestedError(contested))
    else this.#park(call)
  }

  /** A job must not overtake an earlier one with its id or key. */
  #parkBehindOthers(call: Call): boolean {
    const isBehind =
      this.#parked.length > 0 && namesOf(call).some(name => this.#parkedNames.has(name))
    if (isBehind) this.#park(call)
    return isBehind
  }

  #park(call: Call): void {
    const { leaders, operations } = this.#store
    const { env, scope } = leaders.core
    operations.pendingLength += lengthOf(call)
    for (const name of namesOf(call)) this.#parkedNames.add(name)
    if (this.#parked.push(call) > 1) return
    const retry = (): void => {
      this.#isRetryDue = true
      void this.#sendWaiting()
    }
    const delayMs = 1 + env.random.below(maxRetryMs)
    pause(env.clock, delayMs, { closed: scope.signal }).then(retry, retry)
  }

  /** A job whose id is reserved in another partition is dropped here. */
  #dispatch(call: Call, checks: Checks | undefined): void {
    const { jobs, receipts, refused } = call
    const { operations } = this.#store
    let left = refused?.size ?? jobs.length
    const done = (): void => {
      if (--left === 0) this.#ended(call)
    }
    const outcomes: Outcomes = {
      onFull: () => {},
      settle: (index, isAdded, error) => {
        const [job, receipt] = [jobs[index] as NewJob, receipts[index] as RoutedJob]
        if (checks?.owners.get(job.id) === job) checks.ids?.release(job.id)
        receipt.duplicate = isAdded === false
        if (error !== undefined) this.#failed(call, index, error)
        else if (isAdded === null) {
          call.refused = (call.refused ?? new Set()).add(index)
          call.outrun = job
        }
        const earlier = job.dedup === 0 ? checks?.replaced : checks?.ids?.earlier
        const replaced = isAdded === true && earlier?.get(job.id)
        if (!replaced) return done()
        const replacing = replaced.map(({ partition, number }) =>
          job.dedup !== 0
            ? operations.runPastLimit(partition, { op: 'yieldId', id: job.id, number })
            : operations.runPastLimit(partition, {
                op: 'replace',
                id: job.id,
                number,
                // For the job of an outbox, which a later one may have overtaken.
                at: addedAtIn(job.headers),
              }),
        )
        void Promise.all(replacing)
          .catch((thrown: unknown) => this.#failed(call, index, thrown))
          .then(done)
      },
    }
    call.refused = undefined
    this.#inFlight += 1
    jobs.forEach((job, index) => {
      if (refused?.has(index) === false) return
      const { id } = job
      const own = this.#partitionOf(job)
      const reserved = job.dedup ? checks?.ids?.reserved.get(id) : undefined
      const partition = reserved ?? (job.dedup ? checks?.placed.get(id) : undefined) ?? own
      if (job.dedup) checks?.placed.set(id, partition)
      const isStored = partition === own || reserved !== undefined
      receipts[index] = { id, duplicate: false, partition, isStored }
      // Any partition will do for a job with a generated id and no group.
      const partitions = (job.dedup ?? job.rules?.group) === undefined ? undefined : this.#count
      const intent = job.dedup ? checks?.ids?.intents.get(id) : undefined
      // Without the hold, the id's reservation could end before the job arrives.
      const isUnheld = reserved !== undefined && intent === undefined
      if (partition !== own || isUnheld) outcomes.settle(index, false, undefined)
      else operations.enqueue(own, { op: 'add', job, partitions, intent }, outcomes, index)
    })
  }

  #failed(call: Call, index: number, error: unknown): void {
    if (!hasCode(error, 'INVALID_PARTITIONS')) call.failure ??= error
    else {
      call.refused = (call.refused ?? new Set()).add(index)
      this.#isStale = true
      void this.#sendWaiting()
    }
  }

  #ended(call: Call): void {
    const { outrun } = call
    call.outrun = undefined
    if (outrun !== undefined) this.#retryLater(call, outrun)
    else if (call.refused !== undefined) this.#wait(call)
    else if (call.failure === undefined) call.resolve(call.receipts)
    else call.reject(call.failure)
    assert(this.#inFlight > 0, 'a call ends once each time that it is sent')
    if (--this.#inFlight === 0) this.#onIdle?.()
  }

  #partitionOf({ id, rules }: NewJob): number {
    return this.#store.leaders.partitionOf(rules?.group ?? id, this.#count)
  }

  #contestedError({ id }: NewJob): KafkaError {
    const problem = `another client has been adding job ${id} under another group or key`
    const message = `queue ${this.#store.leaders.name}: ${problem} for ${deliveryMs} ms; try again`
    return new KafkaError('ERR_DELIVERY_TIMEOUT', message)
  }
}

function unsentOf({ jobs, refused }: Call): readonly NewJob[] {
  return refused === undefined ? jobs : jobs.filter((_, index) => refused.has(index))
}

/** The chosen ids and the order keys of the call's jobs. */
function namesOf(call: Call): string[] {
  return unsentOf(call).flatMap(({ id, dedup, key }) => [
    ...(dedup === undefined ? [] : [`id ${id}`]),
    ...(key === undefined ? [] : [`key ${key}`]),
  ])
}

/** About the length of the call's operations. */
function lengthOf({ jobs }: Call): number {
  const own = ({ data, headers = [] }: NewJob) => (data?.length ?? 0) + `${headers}`.length + 150
  return jobs.reduce((sum, job) => sum + own(job), 0)
}
