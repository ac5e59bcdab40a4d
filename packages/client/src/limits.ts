// Size and time limits of the client core, each with its reason.

/** Maximum unsent requests per connection. Producers and consumers need only a few. */
export const maxQueuedRequests = 10_000

/**
 * How long to wait for a connection, in ms, before also trying the next address in parallel.
 * Otherwise a bootstrap address that drops packets would use up the whole connection timeout.
 */
export const nextCandidateMs = 1_000

/**
 * For a request that any broker can serve: the fraction of the timeout that each broker gets. If
 * one broker hangs, there is time left to try two more.
 */
export const shareForOneBroker = 1 / 3

/**
 * If a broker sends no response for this many ms, the client refreshes its metadata to detect a
 * failover. The client does not wait for the request to time out first. A long-polling request gets
 * its maximum wait time in addition to this limit. A transaction may wait a second for a frozen
 * broker's demotion and then this long for the same broker as its coordinator, within 3 s in all.
 */
export const silentMs = 1_800

/**
 * The interval between metadata refreshes while a broker is unresponsive, in ms. Each refresh may
 * reveal a new leader.
 */
export const silentBrokerRefreshMs = 500

/**
 * The maximum size of a response, excluding the length prefix. The limit is high because a Fetch
 * response may contain 50 MiB plus one record batch.
 */
export const maxResponseBytes = 256 * 1024 * 1024

/**
 * A consumed record with more headers than this keeps them encoded until the application reads
 * them. A header can be as small as two bytes, so a small compressed batch can hold 30 million
 * headers, which need gigabytes once decoded.
 */
export const maxEagerlyDecodedHeaders = 64

/** Decoded headers are cached only if the message has at most this many headers. */
export const maxCachedHeaders = 10_000

/**
 * Limits the memory that decoded headers can use, in three places:
 * - A consumer ends a batch for `eachBatch` once its messages have this many headers in total.
 * - When a key or value cannot be deserialized, the error report omits the record's headers if
 *   there are more than this many.
 * - The KafkaJS API decodes headers only on demand for a message with more than this many headers.
 */
export const maxDecodedHeaders = 1_000_000

/**
 * How long to wait for an unknown topic to appear when auto-creation is off, in ms. A new topic
 * takes time to propagate to all brokers.
 */
export const unknownTopicMs = 2_000

/**
 * How long to wait for a topic that may be auto-created, in ms. It is long enough for a controller
 * failover. The wait must be limited, because brokers do not report whether auto-creation is
 * enabled.
 */
export const createdTopicMs = 10_000

/**
 * Maximum number of formerly assigned partitions for which a consumer remembers its last position.
 * Most such partitions are never assigned to that consumer again.
 */
export const maxLastPositions = 100_000

/**
 * Maximum calls that wait to begin a transaction on one producer. At a few ms per transaction, more
 * would not get their turn within the default delivery timeout.
 */
export const maxWaitingTransactions = 10_000

/**
 * How often a transaction that was requested inside another one checks whether the outer one is
 * awaiting it, in ms. Each check takes a stack trace.
 */
export const nestedCallCheckMs = 250

/**
 * A handshake may take as long as a request, but at most this many ms, unless `connectionTimeoutMs`
 * is longer. The request timeout of a KafkaJS client can be unlimited.
 */
export const maxHandshakeMs = 120_000

/**
 * How many users of shared connections send their fetches on the same one. Each has at most two
 * requests in flight, and a broker stops reading a connection at 128.
 */
export const fetchersPerConnection = 48

/**
 * With `onFull: 'throw'`, the most sends that may wait for a serializer's `prepareSerialize`. They
 * have no size in bytes yet, so `maxBufferedBytes` cannot limit them.
 */
export const maxUnpreparedSends = 10_000
