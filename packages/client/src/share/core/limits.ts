// The share consumer's time limits, each with its reason.

/** A lock is renewed after this fraction of its duration, which leaves time for retries. */
export const renewalFraction = 1 / 3

/** Locks whose renewal is due within this fraction of the lock duration are renewed together. */
export const renewalSlackFraction = 1 / 12

/**
 * How long a non-waiting fetch (`maxWaitMs` 0) reserves handler slots for the records that it
 * requested, in ms. A handler slot is the capacity to process one message. After this time, fetches
 * from other leaders may use the slots, so that a hung leader does not stall the consumer.
 */
export const reservationMs = 200

/**
 * How long a fetch may wait at an Apache Kafka broker while the member holds locks on that broker,
 * in ms. The wait must be short, because Kafka does not read an acknowledgement that is queued
 * behind a waiting fetch. A second connection is no solution: an acknowledgement sent on it would
 * advance the session epoch, and the waiting fetch would then fail after it has acquired records.
 */
export const waitWithLocksMs = 50

/**
 * How long a fetched record may wait for its handler to start before it is released to other
 * consumers, in ms. Records have to wait when long-polling fetches to several leaders together
 * return more records than the consumer can process concurrently.
 */
export const maxSurplusWaitMs = 100

/** The interval of metadata requests while an assigned partition has no known leader, in ms. */
export const leaderLookupMs = 250

/** How long `close` may still wait for the brokers after handlers used up its timeout, in ms. */
export const minBrokerCloseMs = 1_000

/** The initial heartbeat interval while the member waits for its first partitions, in ms. */
export const firstAssignmentPollMs = 20

/** The minimum timeout of a heartbeat request, however short the heartbeat interval is, in ms. */
export const minHeartbeatTimeoutMs = 3_000
