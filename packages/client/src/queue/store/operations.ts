// Sends changes to a job store. Each partition has one request in flight, with all the operations
// that were waiting. The leader recognizes a repeated request, so each operation takes effect once.

import { assert, Backoff, present } from '@klamm/base'
import { AlterJobs, detachData, isJobBytes } from '@klamm/protocol'
import {
  type AlterJobsResult,
  continuesBulkAction,
  type JobOperation,
  type JobOperations,
  type JobRefusal,
  jobLimits,
  mayNotBeCommitted,
} from '@klamm/protocol/jobs'
import { isHandedOver, KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { within } from '../../network/with-timeout.ts'
import { deliveryMs, maxPendingLength } from '../common/limits.ts'
import { closedError, hasCode, isDenied } from '../errors/errors.ts'
import { randomId } from '../payloads/records.ts'
import { type BodyWithData, type Leaders, mayRetry } from './leaders.ts'

/** The length of all operations in a request, which leaves room for the rest of the body. */
export const maxOperationsLength = jobLimits.requestLength - 4_096

/** A request takes no further operation beyond this length, so that others need not wait long. */
const fullLength = 1024 * 1024

/** What a waiting operation counts beyond its text. */
const entryLength = 64

/** How many of the first items go into one request; at least one, if there is any. */
export function countThatFits<T>(items: readonly T[], lengthOf: (item: T) => number): number {
  let [count, length] = [0, 0]
  for (const item of items) {
    length += lengthOf(item)
    if (count === jobLimits.items || (count > 0 && length > fullLength)) break
    count += 1
  }
  return count
}

/** Receives the results of operations, which it tells apart by their index. */
export interface Outcomes {
  settle(index: number, result: unknown, error: unknown): void
  /** Set for adds that other operations may overtake while the store is full. Called then. */
  readonly onFull?: (() => void) | undefined
}

/** The operations that may mean a job that an earlier call is still adding. */
const followers: ReadonlySet<keyof JobOperations> = new Set([
  ...(['cancel', 'remove', 'promote', 'update', 'signal', 'retry', 'locate'] as const),
  ...(['intend', 'hold', 'contest', 'unfinished'] as const),
])

/** The ids of the jobs that the operation adds, or whose adds it must not overtake. */
function idsOf(operation: JobOperation): readonly string[] {
  if (operation.op === 'add') return [operation.job.id]
  if (operation.op === 'flow') return operation.nodes.map(({ job }) => job.id)
  if (operation.op === 'runScheduler') return [operation.jobId]
  if (!followers.has(operation.op)) return noIds
  return 'ids' in operation ? operation.ids : [(operation as JobOperation<'cancel'>).id]
}

const noIds: readonly string[] = []

interface Waiting {
  readonly op: keyof JobOperations
  readonly ids: readonly string[]
  readonly text: string
  /** The data of an `add` that is not in `text`. */
  readonly large: readonly Uint8Array[] | undefined
  /** Of the text with the data in it. */
  readonly length: number
  readonly outcomes: Outcomes
  readonly index: number
}

function encoded(operation: JobOperation): Pick<Waiting, 'text' | 'large' | 'length'> {
  if (operation.op !== 'add' || !isJobBytes(operation.job.data)) {
    const text = JSON.stringify(operation)
    return { text, large: undefined, length: text.length }
  }
  const data: Uint8Array[] = []
  const text = JSON.stringify({ ...operation, job: detachData(operation.job, data) })
  return { text, large: data, length: text.length + operation.job.data.length }
}

function bodyOf(
  session: string,
  sequence: number,
  batch: readonly Waiting[],
): string | BodyWithData {
  const operations = batch.map(each => each.text).join(',')
  const text = `{"session":"${session}","sequence":${sequence},"operations":[${operations}]}`
  if (!batch.some(({ large }) => large !== undefined)) return text
  return { text, data: batch.flatMap(({ large }) => large ?? []) }
}

export function isRefusal(result: unknown): result is JobRefusal {
  return typeof result === 'object' && result !== null && 'refused' in result
}

export function refusalError(queue: string, { refused, message }: JobRefusal): KafkaError {
  const code = refused === 'INVALID_REQUEST' ? 'ERR_INVALID_ARGUMENT' : refused
  return new KafkaError(code, `queue ${queue}: ${message}`)
}

export class Operations {
  /** The length of the operations that are not confirmed yet, and of those being prepared. */
  pendingLength = 0
  /** The same for those that wait for space in a full store, which count only here. */
  readonly aside = { pendingLength: 0 }
  readonly #leaders: Leaders
  /** By partition, and for bulk actions by its complement. */
  readonly #sessions = new Map<number, AlterSession>()
  #isClosed = false

  constructor(leaders: Leaders) {
    this.#leaders = leaders
  }

  /**
   * Call once before the operations of a call, so that all are refused or none. Adds that wait for
   * space leave room for other calls, which may free it.
   */
  requireRoom(isAdd = true): void {
    // Changes of those jobs wait with them, and must not pile up without a limit.
    const asideLength = Math.max(0, this.aside.pendingLength - (isAdd ? 0 : 2 * maxPendingLength))
    if (this.pendingLength + asideLength < maxPendingLength) return
    const problem = `${maxPendingLength} bytes of jobs and changes are waiting for the brokers`
    const message = `queue ${this.#leaders.name}: ${problem}; await earlier calls before making more`
    throw new KafkaError('ERR_BUFFER_FULL', message, { retriable: true })
  }

  async run<N extends keyof JobOperations>(
    partition: number,
    operation: JobOperation<N> & { readonly op: N },
  ): Promise<JobOperations[N][1]> {
    this.requireRoom(isAdd(operation.op))
    return await this.runPastLimit<N>(partition, operation)
  }

  /** For an operation of a call that has found room. */
  runPastLimit<N extends keyof JobOperations>(
    partition: number,
    operation: JobOperation<N> & { readonly op: N },
  ): Promise<JobOperations[N][1]> {
    return new Promise((resolve, reject) => {
      const settle: Outcomes['settle'] = (_, result, error) =>
        error === undefined ? resolve(result as JobOperations[N][1]) : reject(error)
      const onFull = isAdd(operation.op) ? () => {} : undefined
      this.enqueue(partition, operation, { settle, onFull }, 0)
    })
  }

  /** Runs the operation in all partitions. */
  async everywhere<N extends keyof JobOperations>(
    operation: JobOperation<N> & { readonly op: N },
  ): Promise<JobOperations[N][1][]> {
    this.requireRoom(false)
    return await this.#leaders.each(partition => this.runPastLimit<N>(partition, operation))
  }

  enqueue<N extends keyof JobOperations>(
    partition: number,
    operation: JobOperation<N> & { readonly op: N },
    outcomes: Outcomes,
    index: number,
  ): void {
    const { name } = this.#leaders
    const { text, large, length } = encoded(operation as JobOperation)
    if (this.#isClosed) outcomes.settle(index, undefined, closedError(name))
    else if (length > maxOperationsLength) {
      const size = `takes ${length} bytes with its data in base64`
      const message = `the ${operation.op} ${size}, but the limit is ${maxOperationsLength}`
      outcomes.settle(
        index,
        undefined,
        refusalError(name, { refused: 'MESSAGE_TOO_LARGE', message }),
      )
    } else {
      // The leader lets a bulk action wait, which must not hold up the operations behind it.
      const key = continuesBulkAction(operation as JobOperation) ? ~partition : partition
      const session = this.#sessions.get(key) ?? new AlterSession(this, this.#leaders, partition)
      this.#sessions.set(key, session)
      const ids = idsOf(operation as JobOperation)
      session.add({ op: operation.op, ids, text, large, length, outcomes, index })
    }
  }

  /**
   * Waits this long for the pending operations, and for those that come until `last` resolves. The
   * rest reject once the client's core is closed.
   */
  async close(timeoutMs: number, last: Promise<void> | undefined): Promise<void> {
    const flush = async (): Promise<void> => {
      if (last !== undefined) await last
      this.#isClosed = true
      await Promise.all([...this.#sessions.values()].map(session => session.flushed()))
    }
    const { clock } = this.#leaders.core.env
    // Each operation that is cut off rejects for its own caller.
    await within(flush(), clock, timeoutMs, 'storing jobs', {}).catch(() => {})
  }
}

/** Whether a full store refuses the operation. */
function isAdd(op: keyof JobOperations): boolean {
  return op === 'add' || op === 'flow' || op === 'runScheduler'
}

interface Owner {
  pendingLength: number
  readonly aside?: Owner
}

const missingQueue = ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION'] as const

/** How many of the first operations need the same permissions and queues. */
function countAlike(operations: readonly Waiting[]): number {
  const first = operations[0]?.op
  const other = first === 'flow' ? 1 : operations.findIndex(({ op }) => op !== first)
  return other === -1 ? operations.length : other
}

function isRefusedAsFull(error: unknown): boolean {
  const { message } = error as Error
  return hasCode(error, 'KAFKA_STORAGE_ERROR') && !message.includes(mayNotBeCommitted)
}

class AlterSession {
  /** Resolves when no operation is left. */
  sending: Promise<void> | undefined
  readonly #owner: Owner
  readonly #leaders: Leaders
  readonly #partition: number
  readonly #id: string
  /** With `#id`, it lets the leader recognize a request that is sent again. */
  #sequence = 0
  #waiting: Waiting[] = []
  /** The first of `#waiting` without a result. Those before it are dropped in bulk. */
  #next = 0
  /** How many of the next operations go only with others of their kind. */
  #apart = 0
  /** Whether the broker has refused every attempt of the last request as a whole. */
  #wasRefused = false
  /** Whether the store has refused an add that is still in `#waiting`. */
  #wasFull = false
  /** Sends the adds that wait for space, in their order. */
  #waitingForSpace: AlterSession | undefined
  /** The last operation in `#waitingForSpace` for each job id. */
  readonly #lastAside = new Map<string, Waiting>()

  constructor(owner: Owner, leaders: Leaders, partition: number) {
    this.#owner = owner
    this.#leaders = leaders
    this.#partition = partition
    this.#id = randomId(leaders.core.env.random, 16)
  }

  add(operation: Waiting): void {
    this.#owner.pendingLength += operation.length + entryLength
    this.#waiting.push(operation)
    this.sending ??= this.#sendAll()
  }

  async flushed(): Promise<void> {
    await this.sending
    await this.#waitingForSpace?.sending
  }

  get #isFull(): boolean {
    return this.#wasFull || this.#waitingForSpace?.sending !== undefined
  }

  /** A change of a job stays behind that job's add, and an erasure behind all of them. */
  #needsSpace({ op, outcomes, ids }: Waiting): boolean {
    if (op === 'erase') return this.#waitingForSpace?.sending !== undefined
    return outcomes.onFull !== undefined || ids.some(id => this.#lastAside.has(id))
  }

  #waitForSpace(operation: Waiting): void {
    const { outcomes, ids } = operation
    const owner = present(this.#owner.aside, 'an operation waits for space twice')
    this.#waitingForSpace ??= new AlterSession(owner, this.#leaders, this.#partition)
    for (const id of ids) this.#lastAside.set(id, operation)
    const settle: Outcomes['settle'] = (index, result, error) => {
      for (const id of ids) if (this.#lastAside.get(id) === operation) this.#lastAside.delete(id)
      outcomes.settle(index, result, error)
    }
    this.#waitingForSpace.add({ ...operation, outcomes: { settle } })
    outcomes.onFull?.()
  }

  /**
   * The operations behind the adds may be those that free space. An add goes aside only when all
   * before it are answered, so that it overtakes none of them once there is space.
   */
  #setAddsAside(): void {
    for (; this.#isFull; this.#next++) {
      const operation = this.#waiting[this.#next]
      if (operation === undefined || !this.#needsSpace(operation)) return
      this.#owner.pendingLength -= operation.length + entryLength
      this.#waitForSpace(operation)
      this.#wasFull = false
    }
  }

  async #sendAll(): Promise<void> {
    const { clock } = this.#leaders.core.env
    do {
      // Callers whose operations have just finished often add the next ones.
      await new Promise<void>(resolve => clock.setTimer(0, resolve))
      this.#setAddsAside()
      const batch = this.#batch()
      try {
        const results = batch.length === 0 ? undefined : await this.#send(batch)
        if (results === 'full') this.#wasFull = true
        else if (results !== undefined) this.#settle(batch, results)
      } catch (error) {
        // One operation that may not be done must not fail the others.
        if (this.#wasRefused && countAlike(batch) < batch.length) this.#apart = batch.length
        else this.#fail(batch, error)
      }
      if (2 * this.#next >= this.#waiting.length) {
        this.#waiting = this.#waiting.slice(this.#next)
        this.#next = 0
      }
    } while (this.#waiting.length > 0)
    this.sending = undefined
  }

  #batch(): Waiting[] {
    const batch = this.#waiting.slice(this.#next, this.#next + jobLimits.items)
    const firstAdd = this.#isFull ? batch.findIndex(each => this.#needsSpace(each)) : -1
    if (firstAdd >= 0) batch.length = firstAdd
    const count = countThatFits(batch, ({ length }) => length + 1)
    return batch.slice(0, this.#apart > 0 ? Math.min(count, countAlike(batch)) : count)
  }

  async #send(batch: readonly Waiting[]): Promise<AlterJobsResult | 'full'> {
    const { env, options, scope } = this.#leaders.core
    assert(batch.length > 0, 'a request has an operation')
    const body = bodyOf(this.#id, ++this.#sequence, batch)
    const startMs = env.clock.monotonicMs()
    let backoff: Backoff | undefined
    for (let isRefused = true, attempt = 0; ; attempt++) {
      this.#wasRefused = false
      try {
        return await this.#leaders.send(AlterJobs, this.#partition, () => body)
      } catch (cause) {
        // If an earlier attempt may have been applied, only this very request may be repeated.
        const isFull = isRefused && isRefusedAsFull(cause)
        if (isFull && batch.some(({ outcomes }) => outcomes.onFull)) return 'full'
        isRefused &&= isDenied(cause) || hasCode(cause, ...missingQueue)
        this.#wasRefused = isRefused
        const elapsedMs = env.clock.monotonicMs() - startMs
        if (!mayRetry(cause, elapsedMs)) throw cause
        if (isHandedOver(cause)) {
          const message = `queue ${this.#leaders.name}: ${(cause as Error).message}`
          throw new KafkaError('ERR_CONNECTION', message, { cause, mayBeStored: attempt > 0 })
        }
        if (elapsedMs >= deliveryMs) {
          const problem = `no broker has confirmed the change within ${deliveryMs} ms`
          const message = `queue ${this.#leaders.name}: ${problem}: ${(cause as Error).message}`
          throw new KafkaError('ERR_DELIVERY_TIMEOUT', message, { cause, mayBeStored: true })
        }
      }
      backoff ??= new Backoff(options.retry, env.random)
      await pause(env.clock, backoff.failed(), { closed: scope.signal })
    }
  }

  #settle(batch: readonly Waiting[], results: AlterJobsResult): void {
    const { name } = this.#leaders
    if (!(results.length > 0 && results.length <= batch.length)) {
      const message = `queue ${name}: got ${results.length} results for ${batch.length} operations`
      throw new KafkaError('ERR_PROTOCOL', message)
    }
    this.#next += results.length
    results.forEach((result, i) => {
      const error = isRefusal(result) ? refusalError(name, result) : undefined
      this.#end(batch[i] as Waiting, result, error)
    })
  }

  #end({ length, outcomes, index }: Waiting, result: unknown, error: unknown): void {
    this.#owner.pendingLength -= length + entryLength
    if (this.#apart > 0) this.#apart -= 1
    outcomes.settle(index, result, error)
  }

  /** The operations behind a request that timed out have waited too, and must not overtake it. */
  #fail(batch: readonly Waiting[], error: unknown): void {
    const isClosed = hasCode(error, 'ERR_CLOSED')
    const isFinal = isClosed || hasCode(error, 'ERR_DELIVERY_TIMEOUT')
    const failed = isFinal ? this.#waiting.slice(this.#next) : batch
    const message = `queue ${this.#leaders.name} was closed before the change was confirmed`
    const reported = isClosed
      ? new KafkaError('ERR_CLOSED', message, { fatal: true, mayBeStored: true })
      : this.#leaders.core.problem.explain(error)
    this.#next += failed.length
    this.#wasFull = false
    for (const operation of failed) this.#end(operation, undefined, reported)
  }
}
