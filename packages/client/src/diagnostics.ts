// The client's `node:diagnostics_channel` channels. They cost nothing without subscribers, provided
// that publishers check `hasSubscribers` before building an event.

import {
  type Channel,
  channel,
  type TracingChannel,
  tracingChannel,
} from 'node:diagnostics_channel'
import type { Headers } from './headers.ts'

/**
 * The event that traces one `send` call to one topic. The trace lasts until all the call's records
 * are acknowledged.
 */
export interface SendEvent {
  readonly clientId: string
  readonly topic: string
  /** Number of messages in the send. */
  readonly messages: number
  /**
   * A subscriber of the `start` event can put headers, such as a trace context, into this initially
   * empty object. The producer adds each header to every record, unless the record already has a
   * header of that name.
   */
  readonly headers: Record<string, string>
}

/** What a subscriber reads from the `Message` or `ShareMessage` that a handler receives. */
export interface ProcessedMessage {
  readonly key: unknown
  readonly value: unknown
  readonly headers: Headers
}

/** One invocation of a consumer's handler. */
export interface ProcessEvent {
  readonly clientId: string
  /** Undefined if the consumer has no group. */
  readonly groupId: string | undefined
  readonly topic: string
  readonly partition: number
  /** Offset of the first message. */
  readonly offset: number
  readonly messages: readonly ProcessedMessage[]
  /** Set if the handler is a worker's, and runs one job of a job store. */
  readonly job?:
    | {
        readonly id: string
        readonly name: string
        readonly attemptsMade: number
        /** False for a retry, and for a job that continues after waiting for a step. */
        readonly isFirstRun: boolean
      }
    | undefined
  /**
   * Calls the handler. A subscriber of the `start` event may replace this function to run the
   * handler in an async context of its own, such as that of a tracing span.
   */
  around: <T>(handler: () => T) => T
}

/** One call of the function of `step.run`, until its result is stored. */
export interface StepEvent extends Pick<ProcessEvent, 'clientId' | 'around'> {
  readonly queue: string
  readonly jobId: string
  readonly name: string
}

const prefix = 'klamm:client:'

const tracing = <E extends object>(name: string): TracingChannel<E, unknown> =>
  tracingChannel<E, unknown>(`${prefix}${name}`)
const plain = (name: string): Channel => channel(`${prefix}${name}`)

/** All channels. Their names start with `klamm:client:`. */
export const diagnostics = {
  /** Traces one request until its response: see `RequestTrace`. */
  request: tracing('request'),
  /**
   * A connection is ready for requests: { clientId, brokerId, address, lane }. `lane` is the type
   * of traffic that the connection carries: 'main', 'produce', 'fetch' or 'coordinator'.
   */
  connect: plain('connect'),
  /** Either side closed a connection: { clientId, brokerId, address, lane, error }. */
  disconnect: plain('disconnect'),
  /** The client was throttled (KIP-219): { clientId, brokerId, address, lane, throttleTimeMs }. */
  throttle: plain('throttle'),
  /**
   * Traces one `send` call until all its records are acknowledged:
   * { clientId, topic, messages, headers }.
   */
  producerSend: tracing<SendEvent>('producer.send'),
  /** A batch got a response: { clientId, topic, partition, records, bytes, attempts, error }. */
  producerBatch: plain('producer.batch'),
  /** The consumer joined its group: { clientId, groupId, memberId, generationId, isLeader }. */
  consumerJoin: plain('consumer.join'),
  /** The assignment changed: { clientId, groupId, assigned, revoked, lost }. */
  consumerRebalance: plain('consumer.rebalance'),
  /**
   * A fetch completed: { clientId, groupId, brokerId, records, bytes, durationMs }. Only share
   * consumers set `records`.
   */
  consumerFetch: plain('consumer.fetch'),
  /**
   * Traces one handler call. `ProcessEvent` explains the event's fields:
   * { clientId, groupId, topic, partition, offset, messages, around }.
   */
  consumerProcess: tracing<ProcessEvent>('consumer.process'),
  /** Traces one durable step of a job: { clientId, queue, jobId, name, around }. */
  jobStep: tracing<StepEvent>('job.step'),
  /** An offset commit succeeded or failed: { clientId, groupId, offsets, error }. */
  consumerCommit: plain('consumer.commit'),
  /** The coordinator acknowledged a heartbeat: { clientId, groupId, generationId }. */
  heartbeat: plain('heartbeat'),
  /** Heartbeats are late: { clientId, groupId, lateMs }. */
  heartbeatStalled: plain('heartbeat.stalled'),
  /** A consumer's `run` handler threw: { clientId, groupId, error, restarts }. */
  crash: plain('crash'),
}

export type Diagnostics = typeof diagnostics

/** `closeOnSignal` publishes here when the process begins to shut down. */
export const exiting: Channel = channel('klamm:exiting')
