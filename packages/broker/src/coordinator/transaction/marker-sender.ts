// Writes the markers of committed and aborted transactions by sending WriteTxnMarkers to the
// current leader of each partition. All pending markers for one broker are batched into one
// request. Failed writes are retried indefinitely.

import {
  type Clock,
  Deadline,
  type Logger,
  LogThrottle,
  NetworkError,
  TaskScope,
  TimeoutError,
} from '@klamm/base/env'
import {
  errorCodes,
  errorNameOf,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
} from '@klamm/protocol'
import { markerTimeoutMs } from '../../limits.ts'
import { type MetadataImage, noLeader } from '../../metadata/index.ts'
import type { MarkerRequest } from './core/types.ts'

export interface MarkerSenderOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly image: () => MetadataImage
  /**
   * Sends a WriteTxnMarkers request to a broker, which may be this broker itself. If the request
   * fails, rejects with a NetworkError.
   */
  readonly request: (
    brokerId: number,
    body: WriteTxnMarkersRequest,
    signal: AbortSignal,
  ) => Promise<WriteTxnMarkersResponse>
  readonly onBug: (error: unknown) => void
}

/** Tracks the progress of writing the markers of one transaction. */
interface Job {
  readonly request: MarkerRequest
  /** The partitions without an acknowledged marker, by topic. */
  readonly remaining: Map<string, Set<number>>
  readonly signal: AbortSignal
  readonly finish: (isWritten: boolean) => void
  /**
   * The number of brokers that have not yet responded in the current attempt to write the markers.
   */
  awaitedCount: number
  attemptCount: number
  lastError: string
}

/** The partitions of one transaction that have the same leader. */
interface LeaderPartitions {
  readonly job: Job
  readonly topics: readonly { readonly name: string; readonly partitionIndexes: number[] }[]
}

/**
 * The timeout of a WriteTxnMarkers request. The partition leader gives up after `markerTimeoutMs`,
 * and then reports which partitions to retry. The sender waits a little longer, in order to receive
 * that report. If the sender gave up first, abandoned requests would pile up on the connection,
 * which Raft and replication also use.
 */
const requestTimeoutMs = markerTimeoutMs + 1_000
const retryDelayMs = { first: 5, max: 500 } as const

/**
 * Markers of several transactions are combined into one WriteTxnMarkers request, up to this many
 * partitions. A transaction is never split, so a larger transaction gets a request of its own.
 *
 * Requests must stay small for two reasons. The leader appends all markers of a request without
 * yielding to the event loop. The leader also closes the connection if a request lists more than
 * `maxListedItems` items.
 */
const maxPartitionsPerRequest = 2_000

/**
 * A warning is logged after this many failed attempts to write a transaction's markers. The
 * attempts take a few seconds in total, which is longer than a normal leader failover.
 */
const attemptsBeforeWarning = 16
const warningPauseMs = 30_000

export class MarkerSender implements AsyncDisposable {
  readonly #options: MarkerSenderOptions
  readonly #scope: TaskScope
  readonly #warnings: LogThrottle
  readonly #jobs = new Set<Job>()
  /** The markers to send in the next flush, by broker id. */
  #queued = new Map<number, LeaderPartitions[]>()
  /** One abort controller for each request in flight and each pending retry. */
  readonly #pending = new Set<AbortController>()

  constructor(options: MarkerSenderOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onBug(error))
    this.#warnings = new LogThrottle(options.clock, warningPauseMs)
  }

  /**
   * Resolves with true when every partition has replicated the marker or no longer exists, and with
   * false after `signal` has aborted or the sender is disposed.
   */
  write(request: MarkerRequest, signal: AbortSignal): Promise<boolean> {
    if (this.#scope.signal.aborted) return Promise.resolve(false)
    return new Promise(resolve => {
      const job: Job = {
        request,
        remaining: new Map([...request.partitions].map(([name, set]) => [name, new Set(set)])),
        signal,
        finish: isWritten => {
          this.#jobs.delete(job)
          resolve(isWritten)
        },
        awaitedCount: 0,
        attemptCount: 0,
        lastError: 'NONE',
      }
      this.#jobs.add(job)
      this.#attempt(job)
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const disposed = this.#scope[Symbol.asyncDispose]()
    for (const controller of [...this.#pending]) controller.abort()
    for (const job of [...this.#jobs]) job.finish(false)
    await disposed
  }

  #attempt(job: Job): void {
    if (job.signal.aborted) {
      job.finish(false)
      return
    }
    const byLeader = this.#route(job)
    job.attemptCount += 1
    job.awaitedCount = byLeader.size
    if (byLeader.size === 0) this.#attempted(job)
    for (const [brokerId, topics] of byLeader) {
      if (this.#queued.size === 0) this.#scope.spawn('flush markers', () => this.#flush())
      const parts = this.#queued.getOrInsert(brokerId, [])
      parts.push({ job, topics })
    }
  }

  /**
   * Looks up the leader of each partition that still needs the marker, and groups the partitions by
   * leader. Topics are looked up by name, so a recreated topic also gets the marker. The recreated
   * topic may have accepted batches of this transaction.
   *
   * A partition that is missing from this broker's metadata has been deleted, and needs no marker.
   * Lagging metadata cannot be the cause. Any partition that a previous coordinator added to the
   * transaction was created before this broker became the coordinator. This broker has read the
   * metadata log at least that far.
   */
  #route(job: Job): Map<number, LeaderPartitions['topics'][number][]> {
    const { topics } = this.#options.image()
    const byLeader = new Map<number, LeaderPartitions['topics'][number][]>()
    for (const [name, indexes] of job.remaining) {
      const partitions = topics.byName(name)?.partitions
      for (const index of indexes) {
        const leader = partitions?.[index]?.leader
        if (leader === undefined) removeRemainingPartition(job, name, index)
        else if (leader === noLeader) job.lastError = `${name}-${index} has no leader`
        else {
          const led = byLeader.getOrInsert(leader, [])
          const last = led.at(-1)
          if (last?.name === name) last.partitionIndexes.push(index)
          else led.push({ name, partitionIndexes: [index] })
        }
      }
    }
    return byLeader
  }

  async #flush(): Promise<void> {
    // Many transactions can end at once when the coordinator's log commits a group of records.
    // Yield first, so that all their markers are queued and can be sent together.
    await Promise.resolve()
    const queued = this.#queued
    this.#queued = new Map()
    for (const [brokerId, parts] of queued) {
      for (const some of splitIntoRequests(parts)) {
        this.#spawn('write markers', signal => this.#send(brokerId, some, signal))
      }
    }
  }

  async #send(
    brokerId: number,
    parts: readonly LeaderPartitions[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, request } = this.#options
    const markers = parts.map(({ job, topics }) => {
      const { isCommit, ...marker } = job.request.marker
      return { ...marker, transactionResult: isCommit, topics }
    })
    using deadline = new Deadline(clock, requestTimeoutMs, 'WriteTxnMarkers', signal)
    try {
      const response = await request(brokerId, { markers }, deadline.signal)
      // The response has one entry per marker, in order.
      for (const [i, { job }] of parts.entries()) applyMarkerResults(job, response.markers[i])
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof TimeoutError)) throw error
      for (const { job } of parts) job.lastError = `broker ${brokerId}: ${error.message}`
    }
    for (const { job } of parts) {
      job.awaitedCount -= 1
      if (job.awaitedCount === 0) this.#attempted(job)
    }
  }

  #attempted(job: Job): void {
    const { clock, log } = this.#options
    if (job.remaining.size === 0) {
      job.finish(true)
      return
    }
    if (job.attemptCount >= attemptsBeforeWarning) {
      this.#warnings.log(suppressed => {
        const { transactionalId } = job.request
        const fields = { transactionalId, error: job.lastError, suppressed }
        log.warn('cannot write the markers of a transaction yet; retrying', fields)
      })
    }
    const delayMs = Math.min(retryDelayMs.first * 2 ** (job.attemptCount - 1), retryDelayMs.max)
    this.#spawn('retry markers', async signal => {
      await clock.sleep(delayMs, signal)
      this.#attempt(job)
    })
  }

  /** Gives each task its own signal, because Node warns if one signal has many listeners. */
  #spawn(task: string, work: (signal: AbortSignal) => Promise<void>): void {
    this.#scope.spawn(task, async () => {
      const controller = new AbortController()
      this.#pending.add(controller)
      try {
        await work(controller.signal)
      } finally {
        this.#pending.delete(controller)
      }
    })
  }
}

function splitIntoRequests(parts: readonly LeaderPartitions[]): LeaderPartitions[][] {
  const requests: LeaderPartitions[][] = []
  let freeCount = 0
  for (const part of parts) {
    const count = part.topics.reduce((sum, topic) => sum + topic.partitionIndexes.length, 0)
    if (count > freeCount) {
      requests.push([])
      freeCount = maxPartitionsPerRequest
    }
    requests.at(-1)?.push(part)
    freeCount -= count
  }
  return requests
}

/**
 * Removes from `job.remaining` each partition that has acknowledged the transaction marker. A
 * partition that returns INVALID_PRODUCER_EPOCH is removed too and not retried, because it has seen
 * a later producer epoch.
 */
function applyMarkerResults(
  job: Job,
  result: WriteTxnMarkersResponse['markers'][number] | undefined,
): void {
  if (result?.producerId !== job.request.marker.producerId) return
  for (const { name, partitions } of result.topics) {
    for (const { partitionIndex, errorCode } of partitions) {
      const isDone =
        errorCode === errorCodes.NONE || errorCode === errorCodes.INVALID_PRODUCER_EPOCH
      if (isDone) removeRemainingPartition(job, name, partitionIndex)
      else job.lastError = `${name}-${partitionIndex}: ${errorNameOf(errorCode)}`
    }
  }
}

function removeRemainingPartition({ remaining }: Job, topic: string, partitionIndex: number): void {
  const indexes = remaining.get(topic)
  indexes?.delete(partitionIndex)
  if (indexes?.size === 0) remaining.delete(topic)
}
