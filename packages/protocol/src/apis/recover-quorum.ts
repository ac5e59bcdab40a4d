// RecoverQuorum (key 10006, Klamm only): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  int64,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

/**
 * A client sends this as `clientSoftwareName` on a connection for RecoverQuorum. The peer port
 * accepts that even if the broker has not been ready, as after a restart without a quorum.
 */
export const recoverySoftwareName = 'klamm-recovery'

/** Describes a new metadata quorum on the broker that gets the request, and may start it. */
export const RecoverQuorum = apiSchema({
  name: 'RecoverQuorum',
  versions: [0, 0],
  request: {
    /** The `planId` of an earlier response, to carry that plan out. Null changes nothing. */
    confirmedPlanId: nullableString(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    clusterId: string(),
    brokerId: int32(),
    /** How often the cluster has been recovered. */
    generation: int32(),
    /** Whether the broker is unfenced and has a controller. */
    isServing: bool(),
    /** Whether a plan was confirmed. The broker is about to close its connections and restart. */
    isRecovering: bool(),
    /** Why the last confirmed recovery failed. */
    failure: nullableString(),
    /** Why the cluster must not be recovered. If it is set, the fields below are empty. */
    obstacle: nullableString(),
    /** Empty if the broker has no metadata, so that only another can be recovered. */
    planId: string(),
    /** The last entry of the broker's metadata log. */
    metadataEpoch: int32(),
    metadataOffset: int64(),
    /** All known brokers, this one included. */
    brokers: array({
      brokerId: int32(),
      /** For the client's listener. Empty if unknown. */
      host: string(),
      port: int32(),
      peerAddress: nullableString(),
      isVoter: bool(),
      /** Of how many partitions it has all records, according to this broker's metadata. */
      completeCount: int32(),
      /** Why it does not respond. Null if it does. */
      problem: nullableString(),
    }),
    partitionCount: int32(),
    /** `copy` is `missing`, `behind` or `corrupt`. */
    losses: array({ topic: string(), copy: string(), partitions: array(int32()) }),
    queues: array(string()),
    warnings: array(string()),
    /** Whether the others could have gone on without this broker. */
    mayLackWrites: bool({ tag: 0, default: true }),
    /** The wall time of its last contact with a quorum; -1 if unknown. */
    lastContactMs: int64({ tag: 1, default: -1 }),
    /** `newer`, `notNewer`, `none` or `unknown`, and the time of the newest point, or -1. */
    backupState: string({ tag: 2, default: 'unknown' }),
    backupPointMs: int64({ tag: 3, default: -1 }),
  },
})

export interface RecoverQuorumResponse extends Message<typeof RecoverQuorum.response> {}
