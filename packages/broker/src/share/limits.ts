// The resource limits of share partitions and share sessions on one broker.

/** Share partitions in memory, at about 2 KiB each. At the limit, new ones wait for a free slot. */
export const maxSharePartitions = 20_000

/** A share partition that has not been used for this long is unloaded. */
export const sharePartitionIdleMs = 60_000

/**
 * Unfinished records in all share partitions, at up to 200 bytes each; error texts count by their
 * length. Beyond this, every window shrinks to `smallWindow` and error texts to `shortErrorLength`.
 */
export const maxUnfinishedRecords = 250_000
export const smallWindow = 100
export const shortErrorLength = 100

/** How long a fetch waits for the renewal of delivery leases, even beyond its own maximum wait. */
export const maxLeaseRenewalWaitMs = 1_000

/** Total partitions in a broker's share sessions; a few hundred bytes each. */
export const maxShareSessionPartitions = 500_000

/** Longest group id and member id of a share session, in characters. */
export const maxShareIdLength = { group: 32_767, member: 255 } as const

/** Size of the cache of decompressed batches, which lets consecutive fetches share a batch. */
export const maxOpenedBatchesBytes = 32 * 1024 * 1024

/**
 * A batch is cut down to the acquired records if its size is in this range. Cutting a smaller one
 * saves nothing, and decompressing a larger one would block the event loop.
 */
export const slicedBatchBytes = { min: 2 * 1024, max: 8 * 1024 * 1024 } as const

/** Bytes of batches that one step opens to look at keys, before it yields to the event loop. */
export const maxOpenedBytesPerStep = 4 * 1024 * 1024

/** Size limit of one write to a dead letter or back-off topic; one record is always allowed. */
export const copyBatch = { records: 500, bytes: 512 * 1024 } as const

/** Partitions in one DescribeSharePartitions request; counting one takes up to about 1 ms. */
export const maxDescribedSharePartitions = 1_000
