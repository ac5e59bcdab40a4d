// The faults that an application can ask for, as plain data, and what it learns about them.

import type { ApiName, ErrorName } from '@klamm/protocol'

/** The options of every fault. */
export interface FaultOptions {
  /** Applies to this broker only. Default: all brokers. */
  readonly brokerId?: number | undefined
  /** The fault heals itself after this many ms. Default: it lasts until it is healed. */
  readonly forMs?: number | undefined
}

/** The options of a fault on the traffic between brokers. */
export interface LinkFaultOptions extends FaultOptions {
  /** Applies only to the link between `brokerId` and this broker. Default: all its links. */
  readonly peerId?: number | undefined
}

/** Selects client requests. A request must match every field that is given. */
export interface RequestMatchers extends FaultOptions {
  /** The Kafka API name: `Produce`, `Fetch`, `JoinGroup`. */
  readonly api?: ApiName | undefined
  /** The request names this topic. For a job queue, this is `queue.topic`. */
  readonly topic?: string | undefined
  /** The request names this partition, of `topic` if that is given. */
  readonly partition?: number | undefined
  readonly groupId?: string | undefined
  readonly transactionalId?: string | undefined
  readonly clientId?: string | undefined
  /** Leaves this many matching requests alone first, counted over all brokers. Default: 0. */
  readonly skip?: number | undefined
  /** Affects only this many requests, counted over all brokers. Default: no limit. */
  readonly count?: number | undefined
}

/** A fault applied to client requests. */
export interface AnswerFault extends RequestMatchers {
  /** The Kafka API name: `Produce`, `Fetch`, `JoinGroup`. */
  readonly api: ApiName
  /**
   * Rejects the request with this error instead of running it. With `topic` or `partition`, only
   * the matching partitions fail.
   */
  readonly error?: ErrorName | undefined
  /** Delays the response or the disconnect, in ms. */
  readonly delayMs?: number | undefined
  /**
   * Closes the connection to simulate a lost message:
   * - `request`: closes it before the request runs.
   * - `answer`: runs the request, then closes the connection without sending the response.
   */
  readonly loses?: 'request' | 'answer' | undefined
  /** Affects only this many requests at each broker. Default: until the fault is healed. */
  readonly times?: number | undefined
  /** The fraction of requests affected: 0.25 is every fourth. Default: all. */
  readonly share?: number | undefined
}

/** Holds client requests, or their responses, until the fault is released. */
export interface HoldFault extends RequestMatchers {
  /** The Kafka API name: `Produce`, `Fetch`, `JoinGroup`. */
  readonly api: ApiName
  /** `request`, the default, holds a request before it runs; `response` after it has run. */
  readonly at?: 'request' | 'response' | undefined
}

/** Cuts clients off from brokers. */
export interface CutClientsFault extends FaultOptions {
  /** Default: all clients. */
  readonly clientId?: string | undefined
  /**
   * - `silent`, the default: connections stay open, and nothing gets through until the fault heals.
   * - `reset`: connections are reset, and so is each new one at its first request.
   */
  readonly how?: 'silent' | 'reset' | undefined
}

/** Makes brokers support only older versions of an API. */
export interface LimitVersionsFault extends FaultOptions {
  readonly api: ApiName
  /** The newest version that remains. With -1, the API is not supported at all. */
  readonly maxVersion: number
}

/** Selects the requests to log. */
export interface LogRequestsOptions extends RequestMatchers {
  /** How many of the latest requests are kept, at most 10,000. Default: 1,000. */
  readonly limit?: number | undefined
}

/** Any fault as plain data: the name of a method of `Faults`, and that method's options. */
export type FaultRule =
  | ({ readonly kind: 'answer' } & AnswerFault)
  | ({ readonly kind: 'hold' } & HoldFault)
  | ({ readonly kind: 'cutClients' } & CutClientsFault)
  | ({ readonly kind: 'limitVersions' } & LimitVersionsFault)
  | ({ readonly kind: 'logRequests' } & LogRequestsOptions)
  | ({ readonly kind: 'isolate'; readonly brokerId: number } & FaultOptions)
  | ({ readonly kind: 'slow'; readonly delayMs: number } & LinkFaultOptions)
  | ({ readonly kind: 'drop'; readonly share: number } & LinkFaultOptions)
  | ({ readonly kind: 'fillDisk' } & FaultOptions)
  | ({
      readonly kind: 'slowDisk'
      readonly delayMs: number
      readonly readDelayMs?: number | undefined
    } & FaultOptions)
  | ({ readonly kind: 'hangDisk' } & FaultOptions)
  | ({ readonly kind: 'limitCpu'; readonly share: number } & FaultOptions)
  | ({
      readonly kind: 'cutLink'
      readonly brokerId: number
      readonly peerId: number
    } & FaultOptions)

/**
 * A request that a fault has hit. It has no records, job data or credentials. Each list has at most
 * 100 entries, and each name at most 255 characters.
 */
export interface LoggedRequest {
  /** When the broker received it, in ms since the epoch. */
  readonly timestamp: number
  readonly brokerId: number
  readonly api: ApiName
  readonly apiVersion: number
  readonly clientId: string
  readonly topics: readonly string[]
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
  readonly groupIds: readonly string[]
  readonly transactionalIds: readonly string[]
}
