// BrokerHeartbeat (key 63): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  int64,
  nullableArray,
  uuid,
} from '../schema.ts'

/** What a broker tells Klamm's autopilot about its future. */
export const brokerIntents = ['stay', 'stop', 'leave'] as const

/** How far the autopilot has got with moving the work of a broker that does not stay. */
export const handOverStates = ['none', 'waiting', 'moving', 'done', 'last'] as const

/**
 * Keeps a broker's session with the controller alive, and requests fencing or shutdown (KIP-631).
 *
 * v1 adds offlineLogDirs (KIP-858), v2 adds cordonedLogDirs (KIP-1066).
 */
export const BrokerHeartbeat = apiSchema({
  name: 'BrokerHeartbeat',
  versions: [0, 2],
  request: {
    brokerId: int32(),
    /** -1 when unknown. */
    brokerEpoch: int64({ default: -1 }),
    /** The offset of the last metadata record that the broker has applied. */
    currentMetadataOffset: int64(),
    /** The broker asks to be (or stay) fenced, so that it leads no partitions. */
    wantFence: bool(),
    /**
     * The broker requests a controlled shutdown, in which the leadership of its partitions is first
     * transferred to other brokers.
     */
    wantShutDown: bool(),
    offlineLogDirs: array(uuid(), { since: 1, tag: 0 }),
    /** Log directories in which no new partitions may be placed; null if unknown. */
    cordonedLogDirs: nullableArray(uuid(), { since: 2, tag: 1, default: null }),
    /** Klamm only: an index into `brokerIntents`. */
    klammIntent: int8({ tag: 10_000 }),
    /** Klamm only: the broker concludes nothing from the response, which may therefore be stale. */
    klammIsRoutine: bool({ tag: 10_001 }),
    /** Klamm only: the broker will stop, but its process is still finishing requests and jobs. */
    klammIsFinishing: bool({ tag: 10_002 }),
    /** Klamm only: the broker's wall clock, in ms since the epoch; 0 if not to be compared. */
    klammWallMs: int64({ tag: 10_010 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** Whether the broker's metadata is recent enough for it to be unfenced. */
    isCaughtUp: bool(),
    isFenced: bool({ default: true }),
    /** Whether the broker no longer leads any partition and may shut down. */
    shouldShutDown: bool(),
    /** Klamm only: an index into `handOverStates`. */
    klammHandOver: int8({ tag: 10_000 }),
  },
})
