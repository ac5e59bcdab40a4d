// DescribeCluster (key 60): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  int64,
  type Message,
  nullableString,
  nullableStruct,
  string,
} from '../schema.ts'

/**
 * Describes the cluster's brokers, controller and id (KIP-700).
 *
 * v1 adds endpointType (KIP-919), v2 can include fenced brokers (KIP-1073).
 */
export const DescribeCluster = apiSchema({
  name: 'DescribeCluster',
  versions: [0, 2],
  request: {
    includeClusterAuthorizedOperations: bool(),
    /** 1: describe the brokers; 2: describe the controllers. */
    endpointType: int8({ since: 1, default: 1 }),
    includeFencedBrokers: bool({ since: 2 }),
    /** Klamm only: asks for `klammAutopilot`. */
    klammIncludeAutopilot: bool({ tag: 10_000 }),
    // Earlier clients have used the tag 10_001.
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    endpointType: int8({ since: 1, default: 1 }),
    clusterId: string(),
    controllerId: int32({ default: -1 }),
    brokers: array({
      brokerId: int32(),
      host: string(),
      port: int32(),
      rack: nullableString(),
      isFenced: bool({ since: 2 }),
    }),
    /**
     * A bit field of the operations that the client may perform on the cluster, or the minimum
     * int32 value if they were not requested.
     */
    clusterAuthorizedOperations: int32({ default: -0x80000000 }),
    /** Klamm only: an `AutopilotStatus`, whose roles are indexes into `autopilotRoles`. */
    klammAutopilot: nullableStruct(
      {
        brokers: array({
          brokerId: int32(),
          role: int8(),
          isVoter: bool(),
          isNeeded: bool(),
          awaySinceMs: int64(),
        }),
        awaitedBrokers: int32(),
        blocked: array({ action: string(), reason: string() }),
        decisions: array({ atMs: int64(), action: string(), reason: string() }),
      },
      { tag: 10_000, default: null },
    ),
    /** Klamm only: why this broker has had no controller for seconds, and what to do. */
    klammNoController: nullableString({ tag: 10_010, default: null }),
    /** Klamm only: a `ClockSkew` for each broker whose clock differs from the others'. */
    klammClockSkews: array(
      { brokerId: int32(), offsetMs: int64(), isOutvoted: bool() },
      { tag: 10_011 },
    ),
    /** Klamm only: a `DemotedBroker` for each broker that is much slower than the others. */
    klammDemoted: array(
      { brokerId: int32(), host: string(), cause: string(), peerId: int32() },
      { tag: 10_012 },
    ),
    /** Klamm only: which feature levels lag behind the brokers' release, and what to do. */
    klammUpgradeWarning: nullableString({ tag: 10_020, default: null }),
    /** Klamm only: each `HealthNotice` of the broker that responds. */
    klammNotices: array(
      { message: string(), isDegrading: bool(), preventsRestart: bool() },
      { tag: 10_021 },
    ),
  },
})

export interface DescribeClusterResponse extends Message<typeof DescribeCluster.response> {}
