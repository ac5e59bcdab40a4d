// The resource limits of share partitions and share sessions on one broker.

/**
 * The maximum number of share partitions in memory, at about 2 KiB each. At the limit, no other
 * share partition is loaded until one is unloaded.
 */
export const maxSharePartitions = 20_000

/** A share partition that has not been used for this long is unloaded. */
export const sharePartitionIdleMs = 60_000

/**
 * The limit on unfinished records (not yet acknowledged or archived) in all share partitions. Each
 * uses up to 200 bytes of memory. A consumer can attach an error text to a record that it failed to
 * process; a long text counts as several records. Above the limit, each share partition may have
 * only `reducedMaxRecordLocks` unfinished records, and error texts are truncated to
 * `shortErrorLength`.
 */
export const maxUnfinishedRecords = 250_000
export const reducedMaxRecordLocks = 100
export const shortErrorLength = 100

/**
 * How long a fetch waits for the leader to renew its right to deliver records (`DeliveryLease`),
 * even if that exceeds the request's maximum wait time.
 */
export const maxLeaseRenewalWaitMs = 1_000

/**
 * The maximum number of partitions in all of a broker's share sessions. Each uses a few hundred
 * bytes of memory.
 */
export const maxShareSessionPartitions = 500_000

/** Longest group id and member id of a share session, in characters. */
export const maxShareIdLength = { group: 32_767, member: 255 } as const

/** Size of the cache of decompressed batches, which lets consecutive fetches share a batch. */
export const parsedBatchCacheBytes = 32 * 1024 * 1024

/**
 * If a batch's size is in this range, only the batch's acquired records are sent. Extracting
 * records from a smaller batch saves nothing, and decompressing a larger batch would block the
 * event loop.
 */
export const slicedBatchBytes = { min: 2 * 1024, max: 8 * 1024 * 1024 } as const

/** How many bytes of batches are parsed to read record keys before yielding to the event loop. */
export const maxParsedBytesPerStep = 4 * 1024 * 1024

/** Size limit of one write to a dead letter or back-off topic; one record is always allowed. */
export const copyBatchLimits = { records: 500, bytes: 512 * 1024 } as const

/**
 * The maximum number of partitions in one DescribeSharePartitions request. Counting the records of
 * one partition takes up to about 1 ms.
 */
export const maxDescribedSharePartitions = 1_000

/**
 * The maximum number of headers that the broker decodes when it copies a record to a dead letter or
 * back-off topic. Even a small compressed batch can hold millions of headers.
 */
export const maxDecodedHeaders = 100_000
