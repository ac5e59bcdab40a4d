// The requests, responses and settings of consumer groups (KIP-848), independent of API versions.

import type { ErrorName } from '@klamm/protocol/errors'
import type { AssignorName } from './assignors/index.ts'
import type { TopicPartitions } from './partitions.ts'

/**
 * Special member epochs: a member sends 0 to join, and a static member sends -2 to leave
 * temporarily for a restart. A member that leaves permanently sends -1.
 */
export const joinEpoch = 0
export const staticLeaveEpoch = -2

/** A broker's default for a group config, and the range within which a group may override it. */
export interface Overridable {
  readonly value: number
  readonly min: number
  readonly max: number
}

/** The broker configs `group.consumer.*`. */
export interface ConsumerGroupConfig {
  readonly sessionTimeoutMs: Overridable
  readonly heartbeatIntervalMs: Overridable
  /** The shortest time between two target assignments of a group. */
  readonly assignmentIntervalMs: Overridable
  readonly maxSize: number
  /** The assignors that groups may use. The first one is the default. */
  readonly assignors: readonly [AssignorName, ...AssignorName[]]
  /** Whether a classic group with members may become a consumer group. */
  readonly mayUpgrade: boolean
  /** Whether a consumer group with only classic members becomes a classic group. */
  readonly mayDowngrade: boolean
}

export const defaultConsumerGroupConfig: ConsumerGroupConfig = {
  sessionTimeoutMs: { value: 45_000, min: 45_000, max: 60_000 },
  heartbeatIntervalMs: { value: 5_000, min: 5_000, max: 15_000 },
  assignmentIntervalMs: { value: 1_000, min: 0, max: 15_000 },
  maxSize: 2_147_483_647,
  assignors: ['uniform', 'range'],
  mayUpgrade: true,
  mayDowngrade: true,
}

/** A field that is undefined has not changed since the member's previous heartbeat. */
export interface ConsumerHeartbeatRequest {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly rebalanceTimeoutMs: number | undefined
  readonly topics: readonly string[] | undefined
  /**
   * The subscribed regular expression, in valid RE2 syntax. An empty string removes the member's
   * pattern.
   */
  readonly pattern: string | undefined
  readonly assignor: string | undefined
  readonly owned: readonly TopicPartitions[] | undefined
  readonly clientId: string
  readonly clientHost: string
  /**
   * Identifies the current run of an embedded cluster; the id changes each time that cluster
   * starts. Set only if the client runs in the same process as the cluster.
   */
  readonly runId: string | undefined
  /**
   * Whether the client has the Describe permission for a topic. A regex subscription skips the
   * topics for which the client lacks that permission.
   */
  readonly mayDescribe: (topic: string) => boolean
}

export interface ConsumerHeartbeatReply {
  readonly error: ErrorName
  readonly message: string | undefined
  /** Undefined if the response has an error. */
  readonly memberId: string | undefined
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** Undefined if the member already knows its assignment. */
  readonly assignment: readonly TopicPartitions[] | undefined
}

export interface Failure {
  readonly error: ErrorName
  readonly message: string
}

export function failedHeartbeat({ error, message }: Failure): ConsumerHeartbeatReply {
  const nothing = { memberId: undefined, assignment: undefined }
  return { error, message, memberEpoch: 0, heartbeatIntervalMs: 0, ...nothing }
}

/** A request for the topics that match a pattern. The result is a `patternResolved` operation. */
export interface PatternRequest {
  readonly groupId: string
  readonly pattern: string
  readonly mayDescribe: (topic: string) => boolean
}

export type ConsumerGroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'

export interface DescribedPartitions extends TopicPartitions {
  readonly topicName: string
}

export interface DescribedConsumer {
  readonly memberId: string
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly memberEpoch: number
  readonly clientId: string
  readonly clientHost: string
  readonly topics: readonly string[]
  readonly pattern: string | undefined
  readonly isClassic: boolean
  readonly assignment: readonly DescribedPartitions[]
  readonly target: readonly DescribedPartitions[]
}

export type DescribedConsumerGroup =
  | { readonly groupId: string; readonly failure: Failure }
  | {
      readonly groupId: string
      readonly failure: undefined
      readonly state: ConsumerGroupState
      readonly groupEpoch: number
      readonly assignmentEpoch: number
      readonly assignor: AssignorName
      readonly members: readonly DescribedConsumer[]
    }
