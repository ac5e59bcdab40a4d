// The share consumer's time limits, each with its reason.

/** A lock is renewed after this fraction of its duration, which leaves time for retries. */
export const renewalFraction = 1 / 3

/**
 * When one lock is renewed, other locks that are almost due are renewed early, together with it.
 * This is how early, as a fraction of the lock duration.
 */
export const renewalSlackFraction = 1 / 12

/**
 * A fetch from a broker that has a backlog reserves part of the consumer's concurrency for the
 * records that it requests. The reservation expires after this many ms, so that one hung broker
 * cannot keep the consumer from fetching from other brokers.
 */
export const reservationMs = 200

/**
 * The maximum wait of a fetch from an Apache Kafka broker while this member holds locks on that
 * broker, in ms. Kafka handles one request per connection at a time, so a long wait would hold up
 * the acknowledgements.
 *
 * Acknowledging on a second connection would not work. The acknowledgement would advance the share
 * session epoch. The waiting fetch would then acquire records, but fail to return them.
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
