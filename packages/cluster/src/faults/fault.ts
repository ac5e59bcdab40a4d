// The data types of fault injection: the faults that an application requests, and the form in which
// they are sent to each broker.

import type { Interception } from '@klamm/broker'
import type { ApiName } from '@klamm/protocol'

/** A fault applied to client requests. */
export interface AnswerFault extends Interception {
  /** The Kafka API name: `Produce`, `Fetch`, `JoinGroup`. */
  readonly api: ApiName
  /** Applies to this broker only. Default: all brokers. */
  readonly brokerId?: number | undefined
  /** Affects only this many requests at each broker. Default: until the fault is healed. */
  readonly times?: number | undefined
  /** The fraction of requests affected: 0.25 is every fourth. Default: all. */
  readonly share?: number | undefined
}

/** A fault on the connections between a node and the other brokers. */
export interface LinkFault {
  /** Traffic in both directions is held back until the fault is healed. */
  readonly isCut: boolean
  /** Added latency in each direction, in ms. */
  readonly delayMs: number
  /** The fraction of packets that are lost, and so arrive late after a retransmission. */
  readonly lostShare: number
}

export interface NodeRule extends Interception {
  readonly id: number
  readonly apiKey: number
  readonly times: number
  readonly share: number
}

/** All faults of one node. Plain data, so that it can be sent to another thread. */
export interface NodeFaultList {
  readonly rules: readonly NodeRule[]
  readonly link: LinkFault
  /** The disk reports zero free bytes. */
  readonly isDiskFull: boolean
}

export const noLinkFault: LinkFault = { isCut: false, delayMs: 0, lostShare: 0 }
