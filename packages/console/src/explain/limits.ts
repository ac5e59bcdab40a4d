// The limits of one explanation, each with its reason.

/**
 * The default observation window: twice the usual commit interval of 5 s, so that a working
 * consumer commits within it.
 */
export const defaultWindowMs = 10_000
export const minWindowMs = 1_000

/** The longest observation window: twice the 30 s commit interval of Kafka Streams. */
export const maxWindowMs = 60_000

/** The window is divided into this many intervals, with a sample at both ends of each. */
export const intervals = 10

/** The maximum number of partitions that are sampled, which equals the limit for one topic. */
export const maxPartitions = 10_000

/**
 * A share group's records are counted by state only if it has at most this many partitions, because
 * that takes one request per partition.
 */
export const maxCountedPartitions = 500

/** The maximum number of partitions whose records or producers are read. A fetch is up to 1 MiB. */
export const maxProbedPartitions = 20

/**
 * The maximum number of fetches to find the next record after transaction markers and aborted
 * records.
 */
export const maxProbeFetches = 3

/** The maximum number of delayed jobs that are checked for retries and for being overdue. */
export const maxDelayedJobs = 100

/** Keys, job ids and errors come from any client, and are shortened to this many characters. */
export const maxQuotedLength = 200

/** Apache Kafka does not report a full disk; with less free space than this, it counts as full. */
export const minFreeBytes = 16 * 1024 * 1024
