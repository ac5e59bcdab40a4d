// Size and time limits of a queue on Apache Kafka, each with its reason.

/**
 * The search for a job's events starts this long before the job was added, in case clocks differ.
 */
export const clockSkewMs = 10_000

/**
 * How long a worker collects the ids of jobs that completed without a result, before it reports
 * them all in one event.
 */
export const completionLingerMs = 25

/**
 * The limits for each half of an `EventReader`'s cache. When the newer half reaches this many jobs
 * or bytes, the older half is discarded and a new half is started.
 */
export const rememberedJobs = 100_000

export const rememberedBytes = 16 * 1024 * 1024

/**
 * A queue stops reading its job events topic after this long without a caller that needs events.
 */
export const idleReaderMs = 30_000

/**
 * A worker holds jobs back until it has read the job cancellations from the queue's `.job-control`
 * topic. If the reading makes no progress for this long, the worker starts the jobs anyway. The
 * wait is long enough to outlast a broker failover.
 */
export const cancellationWaitMs = 20_000
