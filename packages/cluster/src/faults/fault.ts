// What the brokers and the owner of their cluster tell each other about injected faults.

import type { ErrorName } from '@klamm/protocol'
import type { LoggedRequest, RequestMatchers } from './rules.ts'

/**
 * The client id of the clients that a cluster and its test helpers use themselves. Their requests
 * must not use up the `count` of a fault that was meant for the application.
 */
export const helperClientId = 'klamm-helper'

/** A fault on the connections between a node and the other brokers. */
export interface LinkFault {
  /** Traffic in both directions is held back until the fault is healed. */
  readonly isCut: boolean
  /** Added latency in each direction, in ms. */
  readonly delayMs: number
  /** The fraction of packets that are lost, and so arrive late after a retransmission. */
  readonly lostShare: number
}

/** A fault on the writes to a node's disk. */
export interface DiskFault {
  /** No write completes until the fault is healed. */
  readonly isHung: boolean
  /** The least time that a write takes, in ms. */
  readonly delayMs: number
  /** The time that is added to each load of old records, in ms. */
  readonly readDelayMs?: number
}

/** The `apiKey` of a rule for all APIs. */
export const anyApiKey = -1

/** A fault on clients' requests or connections, with the fields of all kinds. */
export interface NodeRule extends RequestMatchers {
  readonly id: number
  readonly kind: 'answer' | 'hold' | 'cutClients' | 'limitVersions' | 'logRequests'
  readonly apiKey: number
  readonly error?: ErrorName | undefined
  readonly delayMs?: number | undefined
  readonly loses?: 'request' | 'answer' | undefined
  readonly times: number
  readonly share: number
  readonly at?: 'request' | 'response' | undefined
  readonly how?: 'silent' | 'reset' | undefined
  readonly maxVersion?: number | undefined
}

/** All faults of one node. Plain data, so that it can be sent to another thread. */
export interface NodeFaultList {
  readonly rules: readonly NodeRule[]
  readonly link: LinkFault
  /** By the id of a peer: what replaces `link` on the connections that this node opens to it. */
  readonly peerLinks?: Readonly<Record<number, LinkFault>>
  readonly disk?: DiskFault
  /** The fraction of the time in which the node's thread runs. Default: 1. */
  readonly cpuShare?: number
  /** The disk reports zero free bytes. */
  readonly isDiskFull: boolean
}

export const noLinkFault: LinkFault = { isCut: false, delayMs: 0, lostShare: 0 }
export const noDiskFault: DiskFault = { isHung: false, delayMs: 0 }

/** A broker's question about a rule. The answer is yes or no, and always no once it is healed. */
export type FaultQuestion =
  /** A request matches. Is it one of those that `skip` and `count` select? */
  | { readonly kind: 'select'; readonly ruleId: number }
  /** A selected request lost its connection before the rule could act. Select another? */
  | { readonly kind: 'giveBack'; readonly ruleId: number }
  /** May the rule act now? A yes counts as a hit. */
  | { readonly kind: 'hit'; readonly ruleId: number; readonly request?: LoggedRequest | undefined }
  /** Hits of which a blocked owner was not told one by one. The answer is ignored. */
  | { readonly kind: 'hits'; readonly ruleId: number; readonly count: number }
  /** Describes a request that does not match. The answer is ignored. */
  | { readonly kind: 'miss'; readonly ruleId: number; readonly text: string }

/** If `isOptional`, an owner whose event loop is blocked counts as having said yes. */
export type AskOwner = (question: FaultQuestion, isOptional?: boolean) => Promise<boolean>
