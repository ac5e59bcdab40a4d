// Does the I/O for the accumulator, which makes the decisions. The sender sends the accumulator's
// batches, passes the responses back, settles the callers' promises, and requests producer ids and
// metadata when needed.

import { present } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { ApiVersions, Produce, type ProduceRequest, type ProduceResponse } from '@klamm/protocol'
import { isRetriable } from '@klamm/protocol/errors'
import type { ClientCore } from '../core.ts'
import { isHandedOver, KafkaError } from '../errors.ts'
import { apiVersionsBody } from '../network/channel.ts'
import type { Accumulator } from './accumulator/accumulator.ts'
import type { Failure } from './accumulator/error-actions.ts'
import type { LeaderView, RequestBatches } from './accumulator/request-grouper.ts'
import type { Settlement } from './accumulator/settlement.ts'
import type { BatchBytes } from './batch-bytes.ts'
import type { Flushes } from './flushes.ts'
import type { Intake } from './intake.ts'
import { batchResponsesOf, produceRequest } from './produce-request.ts'
import { ProducerIdRequester } from './producer-id.ts'
import type { SendCall } from './send-call.ts'
import type { TransactionDriver } from './transaction/transaction-driver.ts'

type Sent = RequestBatches<BatchBytes, SendCall>

/** The Produce request's replication timeout, as a fraction of the client's request timeout. */
const replicationTimeoutFraction = 0.8

export interface SenderOptions {
  readonly core: ClientCore
  readonly accumulator: Accumulator<BatchBytes, SendCall>
  readonly flushes: Flushes
  readonly intake: Intake
  readonly transactions: TransactionDriver | undefined
}

export class Sender implements Disposable {
  readonly #core: ClientCore
  readonly #accumulator: Accumulator<BatchBytes, SendCall>
  readonly #flushes: Flushes
  readonly #intake: Intake
  readonly #transactions: TransactionDriver | undefined
  readonly #leaders: LeaderView
  readonly #identification: ProducerIdRequester
  /** Brokers whose latest Produce request had acks 0. */
  readonly #unconfirmed = new Set<number>()
  #isWaking = false
  #isDisposed = false
  #hasAborted = false
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY

  constructor({ core, accumulator, flushes, intake, transactions }: SenderOptions) {
    this.#transactions = transactions
    this.#core = core
    this.#accumulator = accumulator
    this.#flushes = flushes
    this.#intake = intake
    const { metadata } = core
    this.#identification = new ProducerIdRequester({ core, accumulator, onOver: this.wake })
    this.#leaders = {
      leaderOf: (topic, partition) => metadata.cached(topic)?.partitions[partition],
    }
  }

  /** Schedules a microtask that sends the batches that are ready. */
  readonly wake = (): void => {
    if (this.#isWaking || this.#isDisposed) return
    this.#isWaking = true
    // Deferred so that records sent in the same tick share a batch.
    Promise.resolve()
      .then(() => {
        this.#isWaking = false
        this.#pump()
      })
      .catch((error: unknown) => this.#onInternalError(error))
  }

  /** Requests a producer id now. Rejects with KafkaError. */
  requestProducerId(signal: AbortSignal): Promise<void> {
    return this.#identification.request(signal)
  }

  /**
   * Resolves when each broker has read the acks=0 requests sent to it, or cannot be reached.
   * Closing a connection earlier would discard those requests. A broker serves one connection in
   * order, so a response to any later request proves that the broker has read the earlier ones.
   */
  async confirmReceipt(signal: AbortSignal): Promise<void> {
    const options = { lane: 'produce', maxVersion: 3, signal } as const
    await Promise.allSettled(
      [...this.#unconfirmed].map(brokerId =>
        this.#core.brokers.request(brokerId, ApiVersions, apiVersionsBody, options),
      ),
    )
  }

  /**
   * Called when a `send()` is aborted. The sender then drops any unsent batch whose records have
   * all been aborted.
   */
  aborted(): void {
    this.#hasAborted = true
    this.wake()
  }

  /** Fails all pending sends without waiting for requests in flight. */
  abandon(failure: Failure): void {
    this.#intake.failAll(failure)
    this.#accumulator.abandonAll(failure)
    this.#settleCalls()
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    this.#timer?.cancel()
  }

  #pump(): void {
    if (this.#isDisposed) return
    const nowMs = this.#core.env.clock.monotonicMs()
    this.#intake.giveUpOverdue(nowMs)
    if (this.#hasAborted) {
      this.#hasAborted = false
      this.#intake.removeFinished()
      this.#accumulator.dropUnwanted(call => call.isOver)
    }
    this.#drain(nowMs)
    this.#settleCalls()
    this.#intake.admit()
    for (const topic of this.#accumulator.takeLeaderless()) {
      this.#core.metadata.invalidate(topic)
      // A refresh neither creates a deleted topic again nor gives it up.
      if (this.#core.metadata.cached(topic) === undefined) this.#intake.lookUp(topic)
      if (this.#accumulator.moveToAvailable(topic, this.#intake.available(topic))) this.wake()
    }
    if (this.#transactions !== undefined) this.#transactions.sendPendingRequests()
    else if (this.#accumulator.wantsIdentity) this.#identification.start()
    this.#setTimer(Math.min(this.#accumulator.wakeAtMs, this.#intake.wakeAtMs), nowMs)
  }

  #drain(nowMs: number): void {
    for (;;) {
      const isUrgent = this.#flushes.isFlushing || this.#intake.isFull
      const shipments = this.#accumulator.drain(nowMs, this.#leaders, isUrgent)
      if (shipments.length === 0) return
      for (const shipment of shipments) this.#send(shipment)
    }
  }

  #send(shipment: Sent): void {
    const { brokers, metadata, options } = this.#core
    const { body, maxVersion, find } = produceRequest(shipment, {
      timeoutMs: Math.round(options.requestTimeoutMs * replicationTimeoutFraction),
      session: this.#transactions?.session,
      topicIdOf: topic => metadata.cached(topic)?.topicId,
    })
    const { brokerId, acks } = shipment
    let wasSent = false
    const written = (): ProduceRequest => {
      wasSent = true
      return body
    }
    if (acks === 0) this.#unconfirmed.add(brokerId)
    else this.#unconfirmed.delete(brokerId)
    const sending = { maxVersion, lane: 'produce' } as const
    const over =
      acks === 0
        ? brokers.post(brokerId, Produce, written, sending)
        : brokers.request(brokerId, Produce, written, sending)
    over
      .then(
        response => {
          if (response === undefined) this.#onWritten(shipment)
          else this.#answered(shipment, response, find)
        },
        (error: unknown) => this.#lost(shipment, error, wasSent),
      )
      .catch((error: unknown) => this.#onInternalError(error))
  }

  #answered(
    shipment: Sent,
    response: ProduceResponse,
    find: ReturnType<typeof produceRequest>['find'],
  ): void {
    const nowMs = this.#core.env.clock.monotonicMs()
    const { throttleTimeMs } = response
    this.#accumulator.requestDone(shipment, throttleTimeMs > 0 ? nowMs + throttleTimeMs : 0)
    this.#learnLeaders(response, find)
    const problem = this.#core.problem.of('producing')
    for (const { item, answer } of batchResponsesOf(shipment, response, find)) {
      const { queue, batch } = item
      if (answer === undefined) {
        const message = `the response of broker ${shipment.brokerId} omits ${queue.topic}-${queue.partition}`
        const failure = { code: 'ERR_PROTOCOL', message, retriable: true, wasSent: true } as const
        this.#accumulator.onNoResponse(queue, batch, failure, nowMs)
        continue
      }
      if (answer.error !== 'NONE' || problem.isFailing) {
        // Any other error reaches the caller at once.
        const error = isRetriable(answer.error) ? answer.error : 'NONE'
        problem.answered(error, `${queue.topic}-${queue.partition}`)
      }
      const isStale = this.#accumulator.onBatchResponse(queue, batch, answer, nowMs)
      if (isStale) this.#core.metadata.invalidate(queue.topic)
    }
    this.#settleCalls()
    this.wake()
  }

  /** With acks=0 there is no response: a written batch counts as acknowledged. */
  #onWritten(shipment: Sent): void {
    this.#accumulator.requestDone(shipment)
    const nowMs = this.#core.env.clock.monotonicMs()
    for (const { queue, batch } of shipment.batches) {
      this.#core.problem.of('producing').succeeded(`${queue.topic}-${queue.partition}`)
      this.#accumulator.onBatchResponse(queue, batch, postedAnswer, nowMs)
    }
    this.#settleCalls()
    this.wake()
  }

  #lost(shipment: Sent, error: unknown, wasSent: boolean): void {
    if (!KafkaError.is(error)) throw error
    this.#accumulator.requestDone(shipment)
    const nowMs = this.#core.env.clock.monotonicMs()
    const { code, message } = error
    // A malformed response may be the result of transient corruption, so retry.
    const retriable = (error.retriable || code === 'ERR_PROTOCOL') && !isHandedOver(error)
    const failure = { code, message, cause: error, retriable, wasSent }
    for (const { queue, batch } of shipment.batches) {
      this.#accumulator.onNoResponse(queue, batch, failure, nowMs)
      this.#core.metadata.invalidate(queue.topic)
      this.#core.problem.of('producing').failed(error, `${queue.topic}-${queue.partition}`)
    }
    this.#settleCalls()
    this.wake()
  }

  /** Applies the leader hints in a Produce response (version 10 and later, KIP-951). */
  #learnLeaders(response: ProduceResponse, find: ReturnType<typeof produceRequest>['find']): void {
    for (const { name, topicId, partitionResponses } of response.responses) {
      for (const { index, currentLeader } of partitionResponses) {
        const { leaderId, leaderEpoch } = currentLeader
        if (leaderId < 0) continue
        const topic = find(name, topicId, index)?.queue.topic
        if (topic === undefined) continue
        const endpoints = response.nodeEndpoints.map(({ nodeId, host, port, rack }) => {
          return { id: nodeId, host, port, rack }
        })
        this.#core.metadata.leaderHint(topic, index, leaderId, leaderEpoch, endpoints)
      }
    }
  }

  #settleCalls(): void {
    const settlements = this.#accumulator.takeSettlements()
    for (const settlement of settlements) {
      notifyOwners(settlement)
      this.#publish(settlement)
    }
    if (this.#transactions === undefined) return
    // A failed batch aborts the transaction and blocks later batches, so fail all pending sends.
    for (const { queue, batch, outcome } of settlements) {
      if (outcome.kind === 'stored') {
        this.#transactions.accepted(batch.identity)
        continue
      }
      const { code, message = code } = outcome.kind === 'failed' ? outcome.failure : outcome
      const reason = `a transactional write to ${queue.topic}-${queue.partition} failed: ${message}`
      this.abandon({ code, message: reason })
      return
    }
  }

  #publish({ queue, batch, outcome }: Settlement<BatchBytes, SendCall>): void {
    const { producerBatch } = this.#core.diagnostics
    if (!producerBatch.hasSubscribers) return
    const error =
      outcome.kind === 'stored'
        ? undefined
        : outcome.kind === 'failed'
          ? outcome.failure.code
          : outcome.code
    producerBatch.publish({
      clientId: this.#core.clientId,
      topic: queue.topic,
      partition: queue.partition,
      records: batch.recordCount,
      bytes: batch.sink.sizeInBytes,
      attempts: batch.attempts,
      error,
    })
  }

  #setTimer(atMs: number, nowMs: number): void {
    // Keep the existing timer if it fires earlier: waking too soon is cheaper than resetting the
    // timer for each record. But an idle client with a background clock must let its process end.
    const mustEnd = atMs === Number.POSITIVE_INFINITY && this.#core.env.clock.background
    if (this.#timer !== undefined && this.#timerAtMs <= atMs && !mustEnd) return
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timerAtMs = atMs
    if (atMs === Number.POSITIVE_INFINITY) return
    this.#timer = this.#core.env.clock.setTimer(Math.max(0, atMs - nowMs), () => {
      this.#timer = undefined
      this.#timerAtMs = Number.POSITIVE_INFINITY
      this.wake()
    })
  }

  /** Handles an internal error: fails all pending sends and closes the producer. */
  #onInternalError(error: unknown): void {
    const { log } = this.#core.env
    log.error('internal error in the producer', { error })
    this.abandon({ code: 'ERR_CLOSED', message: 'internal error in the producer', cause: error })
    this.#core[Symbol.asyncDispose]().catch((problem: unknown) => {
      log.error('failed to close the producer after an internal error', { error: problem })
    })
  }
}

const postedAnswer = {
  error: 'NONE',
  baseOffset: -1,
  logAppendTimeMs: -1,
  recordErrors: [],
  message: undefined,
} as const

function notifyOwners({ queue, batch, outcome }: Settlement<BatchBytes, SendCall>): void {
  const { owners, places } = batch
  const { partition } = queue
  if (outcome.kind === 'rejected') {
    const { code, message, records } = outcome
    for (const [index, own] of records) {
      const why = own ?? message
      owners[index]?.failed({ code, message: why }, { partition, mayBeStored: false })
    }
    return
  }
  if (outcome.kind === 'failed') {
    const mayBeStored = batch.mayBeStored || batch.state === 'inFlight'
    const failure = withSize(outcome.failure, batch.sink)
    for (const owner of owners) owner.failed(failure, { partition, mayBeStored })
    return
  }
  const { baseOffset, logAppendTimeMs } = outcome
  const dropped = outcome.dropped?.length ? new Set(outcome.dropped) : undefined
  for (let index = 0; index < owners.length; index++) {
    const owner = present(owners[index], 'a batched record belongs to no send() call')
    const offset = baseOffset < 0 ? -1 : baseOffset + index
    owner.stored(
      places[index] as number,
      partition,
      offset,
      logAppendTimeMs,
      dropped?.has(index) === true,
    )
  }
}

/** Adds an error message to a "batch too large" failure, because some brokers send no message. */
function withSize(failure: Failure, { sentBytes }: BatchBytes): Failure {
  const { code, message } = failure
  if (message !== undefined || !tooLarge.has(code)) return failure
  const problem = `the batch of ${sentBytes} bytes exceeds the topic's max.message.bytes`
  return { ...failure, message: problem }
}

const tooLarge: ReadonlySet<string> = new Set(['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE'])
