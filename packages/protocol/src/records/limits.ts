// Limits for reading record batches. No size or count that a batch declares is trusted beyond them.

/**
 * Largest decompressed size of the records of one batch. The broker, the client, the compactor and
 * the log tools share it, so each of them can read what the broker has accepted.
 */
export const maxOpenedBatchBytes = 64 * 1024 * 1024

/** Setting up a decoder for one frame costs about as much as producing this many bytes. */
export const frameCostBytes = 4 * 1024

/**
 * The cost of a zstd frame also grows with the window size it declares. V8 collects garbage when a
 * decoder allocates 64 MiB or more, so such a frame takes milliseconds even if it is tiny.
 */
export const zstdWindowBytesPerCostByte = 256

/**
 * Each frame counts towards the decompressed size limit. This is how far that overhead may exceed
 * the limit, so that small limits still work.
 */
export const freeFrameCostBytes = 512 * 1024

/** Maximum number of record errors reported for one batch. */
export const maxRecordErrors = 1000
