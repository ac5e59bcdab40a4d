// The share consumer's time limits, each with its reason.

/** A lock is renewed after this fraction of its duration, which leaves time for retries. */
export const renewalFraction = 1 / 3

/**
 * When one lock is renewed, other locks that are almost due are renewed early, together with it.
 * This is how early, as a fraction of the lock duration.
 */
export const renewalSlackFraction = 1 / 12

/**
 * How long a fetch may reserve processing capacity, in ms. When a broker has records waiting, the
 * consumer reserves capacity for the records that it requests from that broker. Without a time
 * limit, one hung broker could hold that capacity and block fetches from the other brokers.
 */
export const reservationMs = 200

/**
 * How long an Apache Kafka broker may hold a fetch, in ms, while this consumer has records from
 * that broker to acknowledge. Kafka handles one request at a time on each connection, so a waiting
 * fetch delays the acknowledgements.
 *
 * A second connection for acknowledgements would not help. An acknowledgement advances the share
 * session epoch. The waiting fetch would then lock records but fail to return them.
 */
export const waitWithLocksMs = 50

/**
 * How long a fetched record may wait for a free handler, in ms. After that, the record is released
 * to other consumers. Records have to wait when several brokers answer long polls at once, and
 * together return more records than the consumer's concurrency allows.
 */
export const maxSurplusWaitMs = 100

/** The interval of metadata requests while an assigned partition has no known leader, in ms. */
export const leaderLookupMs = 250

/**
 * The minimum time that `close` gives the brokers to answer its final requests, in ms. It applies
 * even if waiting for the message handlers has used up the whole close timeout.
 */
export const minBrokerCloseMs = 1_000

/** The initial heartbeat interval while the member waits for its first partitions, in ms. */
export const firstAssignmentPollMs = 20

/** The minimum timeout of a heartbeat request, however short the heartbeat interval is, in ms. */
export const minHeartbeatTimeoutMs = 3_000

/**
 * How long a record that must run alone waits before its handler starts, in ms. Other suspects that
 * were fetched at the same time are released meanwhile, so a crash at its start does not count
 * against them.
 */
export const aloneDelayMs = 250

/**
 * How long a record that must run alone also holds back its consumer's new records, in ms. One of
 * them might crash the process too, but a job that takes hours must not stop its queue.
 */
export const aloneHoldMs = 30_000

/** How long an Apache Kafka cluster's answer about a group's dead letter topic is used, in ms. */
export const deadLetterLookupMs = 30_000
