// Lets a request wait until the store has the jobs that were committed to `Q.later` before it, so
// that a program reads its own writes (invariant JOB-31). A new leader asks once. After that, it
// asks only while `Q.later` is in use, which its leader announces before it appends a record.

import { Buffer } from 'node:buffer'
import { type Clock, Deadline, NetworkError, TimeoutError } from '@klamm/base/env'
import { DescribeSchedule, errorCodes, KafkaError, scheduleTopicOf } from '@klamm/protocol'
import type { JobOperation, JobQuery } from '@klamm/protocol/jobs'
import { isInbox, maxInboxWaitMs } from '../../metadata/image/inboxes.ts'
import { noLeader } from '../../metadata/index.ts'
import { readFact } from '../state/id-facts.ts'
import { inboxSourceSuffix, kinds } from '../state/keys.ts'
import type { SenderServices } from './outbox-sender.ts'
import type { StoreLeader } from './store-leader.ts'

type Services = Pick<SenderServices, 'image' | 'send'> & { readonly clock: Clock }

/** Whether an inbox sends so much that a full disk must refuse it like new jobs. */
export function isInboxBacklog({ source, message }: JobOperation<'feed'>): boolean {
  return source.endsWith(inboxSourceSuffix) && message.length > 64 * 1024
}

/** The limit of DescribeSchedule. With more, a request waits for all jobs. */
const maxIds = 1_000
const responseTimeoutMs = maxInboxWaitMs + 500
/** After a check has failed, changes do not wait for this long, or until another succeeds. */
const stuckMs = 5_000

/** Requests share a check, unless it has begun before they arrived. */
interface Checks {
  last?: Promise<unknown>
  next?: { readonly ids: Set<string>; readonly result: Promise<boolean> } | undefined
}

export class InboxBarrier {
  readonly #leader: StoreLeader
  readonly #services: Services
  /** They are apart, so that a request for one job does not wait for a backlog. */
  readonly #checks: Record<'some' | 'all', Checks> = { some: {}, all: {} }
  #state: 'unknown' | 'inUse' | 'idle' = 'unknown'
  #messageCount = 0
  #failedMs = Number.NEGATIVE_INFINITY

  constructor(leader: StoreLeader, services: Services) {
    this.#leader = leader
    this.#services = services
  }

  /**
   * Changes go ahead after a limited wait, because they share their request with those of running
   * jobs. The store keeps cancellations and signals for a job that comes later.
   */
  beforeChanges(operations: readonly JobOperation[]): Promise<unknown> | undefined {
    const [first] = operations
    if (first?.op === 'feed' && first.source.endsWith(inboxSourceSuffix)) {
      this.#state = 'inUse'
      this.#messageCount += 1
    }
    if (!this.#isNeeded) return undefined
    if (operations.some(each => each.op === 'bulk' && !each.cursor)) return this.#catchUp([])
    const ids = operations.flatMap(idsIn)
    if (ids.length === 0) return undefined
    const { clock } = this.#services
    const failed = (): void => {
      this.#failedMs = clock.monotonicMs()
    }
    const checked = this.#catchUp(ids).then(isComplete => {
      if (isComplete) this.#failedMs = Number.NEGATIVE_INFINITY
      else failed()
    }, failed)
    return clock.monotonicMs() < this.#failedMs + stuckMs ? undefined : checked
  }

  /** Rejects with a retriable KafkaError if the answer would lack jobs. */
  beforeQuery(query: JobQuery): Promise<void> | undefined {
    if (!this.#isNeeded) return undefined
    const isScan = (query.op === 'list' || query.op === 'count') && query.cursor === undefined
    if (!isScan && query.op !== 'summary' && query.op !== 'find') return undefined
    return this.#catchUp(query.op === 'find' ? query.ids : []).then(isComplete => {
      if (isComplete || (this.#state !== 'inUse' && !this.#wasUsed)) return
      const message = `jobs are still on their way from ${this.#topic} to the job store; retry`
      throw new KafkaError('REQUEST_TIMED_OUT', message)
    })
  }

  get #topic(): string {
    return scheduleTopicOf(this.#leader.partition.topicName)
  }

  /** A queue that has never used its inbox does not depend on it. */
  get #wasUsed(): boolean {
    const positions = this.#leader.view(({ rows }) => rows.under(kinds.forwardedPosition, maxIds))
    return positions.some(([key]) => key.includes(inboxSourceSuffix))
  }

  get #isNeeded(): boolean {
    return this.#state !== 'idle' && isInbox(this.#services.image(), this.#topic)
  }

  #catchUp(ids: readonly string[]): Promise<boolean> {
    const checks = this.#checks[ids.length > 0 ? 'some' : 'all']
    if (checks.next === undefined) {
      const gathered = new Set<string>()
      const start = (): Promise<boolean> => {
        checks.next = undefined
        return this.#check(gathered.size > maxIds ? [] : [...gathered])
      }
      checks.next = { ids: gathered, result: Promise.resolve(checks.last).then(start, start) }
      checks.last = checks.next.result
    }
    const { next } = checks
    this.#leader.view(store => {
      for (const id of ids) next.ids.add(readFact(store, 'retry', id) ?? id)
    })
    return next.result
  }

  async #check(ids: readonly string[]): Promise<boolean> {
    const { partitions = [] } = this.#services.image().topics.byName(this.#topic) ?? {}
    const messageCount = this.#messageCount
    const all = await Promise.all(partitions.map(({ leader }, i) => this.#describe(leader, i, ids)))
    // An announcement may have overtaken the response.
    if (messageCount === this.#messageCount && all.every(each => each?.isIdle)) this.#state = 'idle'
    // A leader counts the jobs that it has yet to move.
    const hasJobs = all.some(
      each =>
        each && (each.errorCode === errorCodes.REQUEST_TIMED_OUT || each.count > each.cronCount),
    )
    if (hasJobs) this.#state = 'inUse'
    return !hasJobs && all.every(each => each?.errorCode === errorCodes.NONE)
  }

  async #describe(brokerId: number, partitionIndex: number, ids: readonly string[]) {
    if (brokerId === noLeader) return undefined
    const { clock, send } = this.#services
    const query = { partitionIndex, maxEntries: 0, from: { dueMs: -1, offset: -1 } }
    const partitions = [{ ...query, ids: ids.map(id => Buffer.from(id)) }]
    using deadline = new Deadline(clock, responseTimeoutMs, `describing ${this.#topic}`)
    try {
      const request = { topic: this.#topic, list: 0, partitions }
      return (await send(brokerId, DescribeSchedule, 0, request, deadline.signal)).partitions[0]
    } catch (error) {
      const types = [KafkaError, NetworkError, TimeoutError]
      if (types.some(type => error instanceof type)) return undefined
      throw error
    }
  }
}

/** The ids of the jobs that an operation must find if they exist. */
function idsIn(operation: JobOperation): readonly string[] {
  switch (operation.op) {
    case 'add':
      return operation.job.dedup === undefined ? [] : [operation.job.id]
    case 'contest':
    case 'unfinished':
      return operation.ids
    case 'cancel':
    case 'locate':
    case 'promote':
    case 'remove':
    case 'signal':
    case 'update':
      return [operation.id]
    default:
      return []
  }
}
