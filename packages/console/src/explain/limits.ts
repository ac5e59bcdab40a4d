// The limits of one explanation, each with its reason.

/** Twice the usual commit interval of 5 s, so that a working consumer commits in the window. */
export const defaultWindowMs = 10_000
export const minWindowMs = 1_000

/** Twice the 30 s commit interval of Kafka Streams. */
export const maxWindowMs = 60_000

/** The window is divided into this many intervals, with a sample at both ends of each. */
export const intervals = 10

/** The most partitions that are sampled, which is the most that a topic can have. */
export const maxPartitions = 10_000

/** Up to this many partitions, a share group's records are counted by state: a request each. */
export const maxCountedPartitions = 500

/** The most partitions in which records or producers are read, with fetches of 1 MiB. */
export const maxProbedPartitions = 20

/** The most fetches that look for a record behind transaction markers and aborted records. */
export const maxProbeFetches = 3

/** The delayed jobs that are examined for retries and for being overdue. */
export const maxDelayedJobs = 100

/** Keys, job ids and errors come from any client, and are shortened to this many characters. */
export const maxQuotedLength = 200

/** Apache Kafka does not report a full disk; with less free space than this, it counts as full. */
export const minFreeBytes = 16 * 1024 * 1024
