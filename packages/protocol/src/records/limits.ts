// Limits for reading record batches. They apply regardless of the sizes and counts that a batch
// declares.

/**
 * Largest decompressed size of the records of one batch. The broker, the client, the compactor and
 * the log tools share it, so each of them can read what the broker has accepted.
 */
export const maxOpenedBatchBytes = 64 * 1024 * 1024

/**
 * Setting up a decoder for one compressed frame takes about as long as decompressing this many
 * bytes of output.
 */
export const frameCostBytes = 4 * 1024

/**
 * Even a tiny zstd frame can be slow to decode if it declares a large window. The decoder has to
 * allocate the window, and allocating 64 MiB or more triggers a garbage collection that takes
 * milliseconds. So `DecompressedOutput.costBytes` counts this many bytes of window as the same work
 * as one byte of output.
 */
export const zstdWindowBytesPerCostByte = 256

/**
 * A batch can contain so many compressed frames that just setting up their decoders takes too long.
 * To prevent that, each frame counts as a number of bytes, normally `frameCostBytes`. The sum may
 * exceed the limit on the decompressed size by at most this margin. Without the margin, a very low
 * size limit would reject even a batch with few frames.
 */
export const freeFrameCostBytes = 512 * 1024

/** Maximum number of record errors reported for one batch. */
export const maxRecordErrors = 1000
