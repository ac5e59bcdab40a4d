// Sends new jobs to their partitions, in the order of the calls. A call waits while ids are checked
// in the other partitions, and while earlier jobs are routed again because partitions were added.

import type { NewJob } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { hasCode } from '../errors.ts'
import { deliveryMs } from '../limits.ts'
import { type CheckedIds, checkIds } from './id-checks.ts'
import type { Outcomes } from './operations.ts'
import type { Store } from './store.ts'

export interface RoutedJob {
  readonly id: string
  duplicate: boolean
  readonly partition: number
}

interface Call {
  readonly number: number
  readonly jobs: readonly NewJob[]
  readonly receipts: RoutedJob[]
  /** The indexes of the jobs that are to be sent again. Undefined until all were sent once. */
  refused: Set<number> | undefined
  failure: unknown
  readonly resolve: (receipts: RoutedJob[]) => void
  readonly reject: (error: unknown) => void
}

export class JobRouter {
  readonly #store: Store
  #waiting: Call[] = []
  #isSending = false
  /** Resolves when the calls in `#waiting` have sent their jobs. */
  #round: ReturnType<typeof Promise.withResolvers<void>> | undefined
  #callCount = 0
  /** The number of partitions by which the jobs in flight were routed. */
  #count: number
  /** Whether a broker has refused that number. */
  #isStale = false
  #inFlight = 0
  #onIdle: (() => void) | undefined

  constructor(store: Store) {
    this.#store = store
    this.#count = store.leaders.count
  }

  /** Resolves when the calls so far have sent their jobs. */
  get sent(): Promise<void> | undefined {
    if (!this.#isSending) return undefined
    this.#round ??= Promise.withResolvers()
    return this.#round.promise
  }

  /** Later calls wait for jobs that are on another way to the store. */
  follow(earlier: Promise<unknown>): void {
    void this.#sendWaiting(earlier)
  }

  send(jobs: readonly NewJob[]): Promise<RoutedJob[]> {
    return new Promise((resolve, reject) => {
      this.#store.operations.requireRoom()
      const number = this.#callCount++
      const call = {
        number,
        jobs,
        receipts: [],
        refused: undefined,
        failure: undefined,
        resolve,
        reject,
      }
      const needsCheck = this.#count > 1 && jobs.some(job => job.dedup)
      const mustWait = needsCheck || this.#count !== this.#store.leaders.count
      if (mustWait || this.#isSending) this.#wait(call)
      else this.#dispatch(call, undefined)
    })
  }

  #wait(call: Call): void {
    this.#store.operations.pendingLength += lengthOf(call)
    this.#waiting.push(call)
    void this.#sendWaiting()
  }

  async #sendWaiting(earlier?: Promise<unknown>): Promise<void> {
    if (this.#isSending) return
    const { leaders, operations } = this.#store
    this.#isSending = true
    do {
      // The calls of one tick share their requests.
      await earlier
      let failure: unknown
      if (this.#isStale || this.#count !== leaders.count) {
        failure = await this.#adoptCount().catch((error: unknown) => error)
      }
      const [calls, round] = [this.#waiting.sort((a, b) => a.number - b.number), this.#round]
      this.#waiting = []
      this.#round = undefined
      if (failure === undefined) await this.#checkAndDispatch(calls)
      else for (const { reject } of calls) reject(failure)
      for (const call of calls) operations.pendingLength -= lengthOf(call)
      round?.resolve()
    } while (this.#waiting.length > 0 || this.#isStale || this.#round !== undefined)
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
  async #checkAndDispatch(calls: readonly Call[]): Promise<void> {
    const owners = new Map<string, NewJob>()
    for (const job of this.#count === 1 ? [] : calls.flatMap(unsentOf)) {
      if (job.dedup && !owners.has(job.id)) owners.set(job.id, job)
    }
    const targets = new Map([...owners].map(([id, job]) => [id, this.#partitionOf(job)]))
    let checked: CheckedIds | undefined
    let failure: unknown
    try {
      if (owners.size > 0) checked = await checkIds(this.#store, targets, this.#count)
    } catch (error) {
      failure = error
    }
    for (const call of calls) {
      const named = unsentOf(call).filter(job => job.dedup)
      const contested = named.find(({ id }) => checked?.contested.has(id))
      const error = contested ? this.#contestedError(contested) : named[0] && failure
      if (error === undefined) this.#dispatch(call, checked && { ...checked, owners })
      else {
        for (const job of named) if (owners.get(job.id) === job) checked?.release(job.id)
        call.reject(error)
      }
    }
  }

  /** A job whose id is reserved in another partition is dropped here. */
  #dispatch(call: Call, checked: (CheckedIds & { owners: Map<string, NewJob> }) | undefined): void {
    const { jobs, receipts, refused } = call
    let left = refused?.size ?? jobs.length
    const outcomes: Outcomes = {
      settle: (index, isAdded, error) => {
        const [job, receipt] = [jobs[index] as NewJob, receipts[index] as RoutedJob]
        if (checked?.owners.get(job.id) === job) checked.release(job.id)
        receipt.duplicate = isAdded === false
        if (error !== undefined) this.#failed(call, index, error)
        if (--left === 0) this.#ended(call)
      },
    }
    call.refused = undefined
    this.#inFlight += 1
    jobs.forEach((job, index) => {
      if (refused?.has(index) === false) return
      const own = this.#partitionOf(job)
      const partition = job.dedup ? (checked?.reserved.get(job.id) ?? own) : own
      if (job.dedup) checked?.reserved.set(job.id, partition)
      receipts[index] = { id: job.id, duplicate: false, partition }
      // Any partition will do for a job with a generated id and no group.
      const partitions = (job.dedup ?? job.rules?.group) === undefined ? undefined : this.#count
      if (partition !== own) outcomes.settle(index, false, undefined)
      else this.#store.operations.enqueue(own, { op: 'add', job, partitions }, outcomes, index)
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
    if (call.refused !== undefined) this.#wait(call)
    else if (call.failure === undefined) call.resolve(call.receipts)
    else call.reject(call.failure)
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

/** About the length of the call's operations. */
function lengthOf({ jobs }: Call): number {
  return jobs.reduce((sum, { data }) => sum + (data?.length ?? 0) + 150, 0)
}
