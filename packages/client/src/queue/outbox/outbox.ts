// The public `Outbox` class: the relay that moves committed rows from the outbox table to their
// queues. It adds the jobs and then deletes the rows. Each job carries its row's token, and the
// brokers drop a job whose token they have seen, so sending a row again is harmless.

import { once, waitAtMost } from '@klamm/base/env'
import { ownedClient } from '../../client-owner.ts'
import { EventHub } from '../../consumer/events.ts'
import type { ClientCore } from '../../core.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { within } from '../../network/with-timeout.ts'
import { checkInteger, checkOneOf } from '../../option-checks.ts'
import { Producer } from '../../producer/producer.ts'
import { defaultDedupMs, maxTimerMs } from '../common/limits.ts'
import { asError } from '../errors/thrown.ts'
import { checkCall, checkNames, limitOf } from '../options/options.ts'
import type {
  OutboxCounts,
  OutboxEvents,
  OutboxOptions,
  RejectedJob,
} from '../types/outbox-types.ts'
import type { ListOptions } from '../types/types.ts'
import { sendEvents } from './events.ts'
import { jobOf } from './jobs.ts'
import { type Database, databaseOf } from './libraries.ts'
import { destinationOf, maxPolledQueues, OutboxTable, type Row, topicOfQueue } from './table.ts'
import type { TargetQueues } from './targets.ts'
import { Targets } from './targets.ts'

/** How many queues are sent to at a time. Each holds one batch in memory. */
const parallelQueues = 16

/** How long to wait after the table could not be read. */
const errorPauseMs = 1_000

const defaultCloseMs = 10_000
/** The range of the timeouts for a statement, without `queryTimeout`. */
const queryMs = { leastRelayed: 10_000, leastCalled: 60_000, most: 300_000 }

const timeNames = ['pollInterval', 'queryTimeout', 'lease', 'dedupFor'] as const
const optionNames = ['pool', 'table', 'createTable', ...timeNames]

function checkOutboxOptions(options: OutboxOptions): void {
  checkNames('an outbox', options, optionNames)
  checkOneOf('createTable', options.createTable, [true, false])
  for (const name of timeNames) {
    if (options[name] !== undefined) checkInteger(name, options[name], 1, maxTimerMs)
  }
}

/**
 * A connection can go silent, as in a failover, and most drivers would wait for it forever. Without
 * `queryTimeout`, a statement that has timed out gets twice as long, so a slow database still
 * works.
 */
function limitedTable(
  core: ClientCore,
  database: Database,
  options: OutboxOptions,
  leastMs: number,
): OutboxTable {
  const { clock } = core.env
  /** By statement, of which a table has a fixed number. */
  const lastMs = new Map<string, number>()
  const run = async (text: string, values: string[]): Promise<unknown> => {
    const adaptedMs = Math.max(leastMs, Math.ceil(2 * (lastMs.get(text) ?? 0)))
    const timeoutMs = options.queryTimeout ?? Math.min(adaptedMs, queryMs.most)
    const startMs = clock.monotonicMs()
    try {
      const result = Promise.resolve(database.run(text, values, timeoutMs))
      return await within(result, clock, timeoutMs, "a statement on the outbox's database")
    } finally {
      lastMs.set(text, clock.monotonicMs() - startMs)
    }
  }
  return new OutboxTable(run, options.table)
}

/** Takes ownership of `core` and `queues`. */
export async function openOutbox(
  core: ClientCore,
  queues: TargetQueues,
  options: OutboxOptions,
): Promise<Outbox> {
  let outbox: Outbox | undefined
  const destroy = (): Promise<void> => core[Symbol.asyncDispose]()
  const close = (timeoutMs: number): Promise<void> => outbox?.close({ timeoutMs }) ?? destroy()
  queues.owner?.adopt(ownedClient(core, { isConsumer: true, kind: 'outbox', close }))
  try {
    checkOutboxOptions(options)
    const database = databaseOf('pool', options.pool)
    const relayed = limitedTable(core, database, options, queryMs.leastRelayed)
    const called = limitedTable(core, database, options, queryMs.leastCalled)
    await called.open(options.createTable === true)
    outbox = new Outbox(core, relayed, new Targets(queues, core.scope.signal), options, called)
    outbox[start](database)
    return outbox
  } catch (error) {
    await destroy()
    throw error
  }
}

const start = Symbol('start')

/** For each row, the error with which it was refused. */
type Refusals = (Error | undefined)[]

/**
 * Relays the jobs that were added with the option `db` from PostgreSQL to their queues. Any number
 * of relays, in any processes, can share one table.
 */
export class Outbox implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #table: OutboxTable
  /** For the caller's own calls, which get more time because nothing repeats them. */
  readonly #called: OutboxTable
  readonly #targets: Targets
  readonly #options: OutboxOptions
  readonly #events: EventHub<OutboxEvents>
  readonly #closing = new AbortController()
  /** The queues that wait for their turn, in order. */
  readonly #due = new Set<string>()
  readonly #sending = new Map<string, Promise<void>>()
  /** Created for the first event. It closes with the core. */
  #producer: Producer | undefined

  /** @private */
  constructor(
    core: ClientCore,
    table: OutboxTable,
    targets: Targets,
    options: OutboxOptions,
    called: OutboxTable = table,
  ) {
    this.#core = core
    this.#table = table
    this.#called = called
    this.#targets = targets
    this.#options = options
    this.#events = new EventHub(core.env.log)
  }

  /** Adds a listener. An event without a listener is logged. */
  on<E extends keyof OutboxEvents>(event: E, listener: (value: OutboxEvents[E]) => void): this {
    this.#events.on(event, listener)
    return this
  }

  /** Removes a listener. */
  off<E extends keyof OutboxEvents>(event: E, listener: (value: OutboxEvents[E]) => void): this {
    this.#events.off(event, listener)
    return this
  }

  /** Counts the committed rows of the table. */
  getCounts(): Promise<OutboxCounts> {
    return this.#called.counts()
  }

  /** Lists the jobs that were set aside, newest first. */
  async getRejected(options: ListOptions = {}): Promise<RejectedJob[]> {
    return await this.#called.rejected(limitOf('getRejected', options))
  }

  /** Makes the jobs that were set aside pending again, and resolves with their number. */
  retryRejected(): Promise<number> {
    return this.#called.retryRejected()
  }

  /**
   * Stops the relay, after waiting up to `timeoutMs` (default: 10 s) for the rows that it is
   * sending. Pending rows stay for the next relay. Does not close the pool.
   */
  async close(options: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    checkCall('close', options)
    const { timeoutMs = defaultCloseMs } = options
    checkInteger('timeoutMs', timeoutMs, 0, maxTimerMs)
    this.#closing.abort()
    await waitAtMost(Promise.all(this.#sending.values()), this.#core.env.clock, timeoutMs)
    await this.#destroy()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @private */
  [start](database: Database): void {
    // Without a listener, the loss of an idle connection would end the process.
    const stop = database.onIdleError?.(error => this.#report(error))
    const { signal } = this.#core.scope
    if (signal.aborted) stop?.()
    else if (stop !== undefined) signal.addEventListener('abort', stop, { once: true })
    // Not in the core's scope, which would wait for a statement that cannot be aborted.
    void this.#poll().catch((error: unknown) => this.#report(error))
  }

  readonly #destroy = once(async () => {
    await this.#core[Symbol.asyncDispose]()
    await this.#targets.close()
  })

  get #isClosed(): boolean {
    return this.#closing.signal.aborted || this.#core.scope.signal.aborted
  }

  async #poll(): Promise<void> {
    const { pollInterval = 200 } = this.#options
    const ends = { signal: this.#closing.signal, closed: this.#core.scope.signal }
    for (let after = ''; !this.#isClosed;) {
      let waitMs = pollInterval
      try {
        const queues = await this.#table.queuesAfter(after)
        this.#core.problem.of('the outbox').succeeded()
        after = queues[maxPolledQueues - 1] ?? ''
        for (const queue of queues) if (!this.#sending.has(queue)) this.#due.add(queue)
        this.#sendDue()
      } catch (error) {
        this.#report(error)
        waitMs = Math.max(pollInterval, errorPauseMs)
      }
      await pause(this.#core.env.clock, waitMs, ends)
    }
  }

  /** Queues take turns by batches, so one that is unavailable or has a backlog delays no other. */
  #sendDue(): void {
    for (const queue of this.#due) {
      if (this.#isClosed || this.#sending.size >= parallelQueues) return
      this.#due.delete(queue)
      const sent = this.#sendBatch(queue)
        .catch((error: unknown) => this.#report(error, queue))
        .finally(() => {
          this.#sending.delete(queue)
          this.#sendDue()
        })
      this.#sending.set(queue, sent)
    }
  }

  async #sendBatch(queue: string): Promise<void> {
    const { lease = 5_000, dedupFor = defaultDedupMs } = this.#options
    const rows = await this.#table.lease(queue, lease)
    if (rows.length === 0) return
    const topic = topicOfQueue(queue)
    const refusals = await (topic === undefined
      ? this.#addJobs(queue, rows, dedupFor)
      : this.#publish(topic, rows, dedupFor))
    const added: string[] = []
    for (const [i, row] of rows.entries()) {
      const refusal = refusals[i]
      if (refusal === undefined) added.push(row.rowId)
      else await this.#setAside(queue, row, refusal.message)
    }
    await this.#table.delete(queue, added)
    this.#core.problem.of('the outbox').succeeded(queue)
    this.#due.add(queue)
  }

  async #addJobs(queue: string, rows: readonly Row[], dedupMs: number): Promise<Refusals> {
    const jobs = rows.map(row => jobOf(row, dedupMs))
    const refusals = await this.#targets.add(
      queue,
      jobs.filter(job => job !== undefined),
    )
    return jobs.map(job =>
      job ? refusals.shift() : invalid('the column job is not a job in JSON'),
    )
  }

  #publish(topic: string, rows: readonly Row[], dedupMs: number): Promise<Refusals> {
    this.#producer ??= new Producer(this.#core, { allowAutoTopicCreation: false })
    return sendEvents({ core: this.#core, producer: this.#producer }, topic, rows, dedupMs)
  }

  async #setAside(queue: string, row: Row, error: string): Promise<void> {
    if (!(await this.#table.setAside(queue, row.rowId, error))) return
    const rejected = { ...destinationOf(queue), id: row.jobId, error, addedAt: Number(row.addedAt) }
    if (this.#events.has('rejected')) this.#events.emit('rejected', rejected)
    else this.#core.env.log.error('a job of the outbox was rejected and set aside', rejected)
  }

  #report(thrown: unknown, queue?: string): void {
    if (this.#isClosed) return
    const cause = asError(thrown)
    const topic = topicOfQueue(queue ?? '')
    const rows = topic === undefined ? `jobs of queue ${queue}` : `events of topic ${topic}`
    const message = `the outbox keeps the ${rows} for now: ${cause.message}`
    const isOfQueue = queue !== undefined && KafkaError.is(cause)
    const error = isOfQueue ? new KafkaError(cause.code, message, { cause }) : cause
    const problem = this.#core.problem.of('the outbox')
    if (this.#events.has('error')) this.#events.emit('error', error)
    else if (!problem.isFailing)
      this.#core.env.log.warn('the outbox could not relay its jobs', { error })
    problem.failed(error, queue)
  }
}
