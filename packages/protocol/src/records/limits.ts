// Limits for reading record batches. No size or count that a batch declares is trusted beyond them.

/**
 * Largest decompressed size of the records of one batch. The broker, the client, the compactor and
 * the log tools share it, so each of them can read what the broker has accepted.
 */
export const maxOpenedBatchBytes = 64 * 1024 * 1024

/** Setting up a decoder for one frame costs about as much as producing this many bytes. */
export const frameCostBytes = 4 * 1024

/**
 * A zstd frame also costs by the window that it declares. V8 collects garbage when a decoder
 * allocates 64 MiB or more, so such a frame takes milliseconds, however little it holds.
 */
export const zstdWindowBytesPerCostByte = 256

/** By how much the cost of the frames may exceed the size limit, so that small limits work. */
export const freeFrameCostBytes = 512 * 1024

/** Record errors reported for one batch. */
export const maxRecordErrors = 1000
