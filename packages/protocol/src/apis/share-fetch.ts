// ShareFetch (key 78) and ShareAcknowledge (key 79): requests and responses in every version. The
// two APIs use the same share session, and a request of either API increments the session epoch.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableString,
  records,
  string,
  struct,
  uuid,
} from '../schema.ts'

/** The values of `acknowledgeTypes`. */
export const acknowledgeTypes = {
  /** The offset was acquired but holds no record. */
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  /** Restarts the acquisition lock (KIP-1222). Needs v2 and `isRenewAck`. */
  renew: 4,
} as const

/** The values of `shareAcquireMode` (KIP-1206). */
export const shareAcquireModes = {
  /** `maxRecords` is rounded up to the end of a record batch. */
  batchOptimized: 0,
  /** `maxRecords` is a strict limit. */
  recordLimit: 1,
} as const

/** The maximum length of `klammError`, in UTF-8 bytes. */
export const maxAcknowledgementErrorBytes = 4096

const acknowledgementBatch = {
  firstOffset: int64Clamped(),
  /** Inclusive. */
  lastOffset: int64Clamped(),
  /** One type for the whole range, or one for each offset. */
  acknowledgeTypes: array(int8()),
  /**
   * Klamm only: the reason why the records were released or rejected. The broker copies it to any
   * dead-letter records created from them.
   */
  klammError: nullableString({ tag: 10_000, default: null }),
  /**
   * Klamm only: the released records were not processed, so this delivery attempt is not counted.
   */
  klammNotAttempted: bool({ tag: 10_001 }),
  // Tag 10_002 is retired: it held a stack trace.
  /**
   * Klamm only: the rejection ends the records only if the group has a dead letter topic. Otherwise
   * it counts as a release.
   */
  klammNeedsDeadLetter: bool({ tag: 10_003 }),
}

const topics = array({
  topicId: uuid(),
  partitions: array({
    partitionIndex: int32(),
    acknowledgementBatches: array(acknowledgementBatch),
  }),
})

/**
 * The current leader, returned with NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH. Both fields are
 * -1 if the leader is unknown.
 */
const currentLeader = struct({ leaderId: int32(), leaderEpoch: int32() })

/** Addresses of the leaders named in currentLeader. */
const nodeEndpoints = array({
  nodeId: int32(),
  host: string(),
  port: int32(),
  rack: nullableString(),
})

/**
 * Acknowledges records and acquires new ones for a member of a share group (KIP-932).
 *
 * v2 adds shareAcquireMode (KIP-1206) and isRenewAck (KIP-1222).
 */
export const ShareFetch = apiSchema({
  name: 'ShareFetch',
  versions: [1, 2],
  request: {
    groupId: nullableString(),
    memberId: nullableString(),
    /** 0 opens a session and -1 closes it. Otherwise, the previous request's epoch plus 1. */
    shareSessionEpoch: int32(),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ default: 0x7fffffff }),
    maxRecords: int32(),
    /** The preferred number of records in one acquired range. */
    batchSize: int32(),
    shareAcquireMode: int8({ since: 2 }),
    /**
     * Set if any acknowledgement is a renewal. `minBytes`, `maxBytes`, `maxRecords` and `maxWaitMs`
     * must then be 0.
     */
    isRenewAck: bool({ since: 2 }),
    /** Partitions to add to the session, and partitions with acknowledgements. */
    topics,
    /** Partitions to remove from the session. */
    forgottenTopicsData: array({ topicId: uuid(), partitions: array(int32()) }),
    /**
     * Klamm only: the highest of the `suspicions` that the member can take now. With -1, it gets
     * any record, and no `klammSuspicion` in the response. Any other value also shows that the
     * member is Klamm's client, whose failed deliveries discard no record.
     */
    klammMaxSuspicion: int8({ tag: 10_000, default: -1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    acquisitionLockTimeoutMs: int32(),
    responses: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        /** The result of the fetch. */
        errorCode: int16(),
        errorMessage: nullableString(),
        /** The result of the partition's acknowledgements, which apply together or not at all. */
        acknowledgeErrorCode: int16(),
        acknowledgeErrorMessage: nullableString(),
        currentLeader,
        /** Whole record batches. They may hold records that were not acquired. */
        records: records({ nullableSince: Number.POSITIVE_INFINITY, default: [] }),
        /** The acquired offset ranges, ascending and disjoint. `lastOffset` is inclusive. */
        acquiredRecords: array({
          firstOffset: int64(),
          lastOffset: int64(),
          deliveryCount: int16(),
          /** Klamm only: one of the `suspicions`. */
          klammSuspicion: int8({ tag: 10_000 }),
        }),
      }),
    }),
    nodeEndpoints,
  },
})

/**
 * Acknowledges records without acquiring any (KIP-932). It cannot open a session.
 *
 * v2 adds isRenewAck and acquisitionLockTimeoutMs (KIP-1222).
 */
export const ShareAcknowledge = apiSchema({
  name: 'ShareAcknowledge',
  versions: [1, 2],
  request: {
    groupId: nullableString(),
    memberId: nullableString(),
    /** -1 closes the session. Otherwise, the previous request's epoch plus 1. */
    shareSessionEpoch: int32(),
    /** Set if any acknowledgement is a renewal. */
    isRenewAck: bool({ since: 2 }),
    topics,
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    acquisitionLockTimeoutMs: int32({ since: 2 }),
    responses: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: nullableString(),
        currentLeader,
      }),
    }),
    nodeEndpoints,
  },
})

export interface AcknowledgementBatch extends Message<typeof acknowledgementBatch> {}
export interface ShareFetchRequest extends Message<typeof ShareFetch.request> {}
export interface ShareFetchResponse extends Message<typeof ShareFetch.response> {}
export interface ShareAcknowledgeRequest extends Message<typeof ShareAcknowledge.request> {}
export interface ShareAcknowledgeResponse extends Message<typeof ShareAcknowledge.response> {}
