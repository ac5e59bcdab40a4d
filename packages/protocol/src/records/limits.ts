// Limits for reading record batches. They apply regardless of the sizes and counts that a batch
// declares.

/**
 * Largest decompressed size of the records of one batch. The broker, the client, the compactor and
 * the log tools share it, so each of them can read what the broker has accepted.
 */
export const maxOpenedBatchBytes = 64 * 1024 * 1024

/** Setting up a decoder for one frame costs about as much as producing this many bytes. */
export const frameCostBytes = 4 * 1024

/**
 * For every this many bytes of the window size that a zstd frame declares, one byte is added to the
 * frame's decoding cost (see `DecompressedOutput.costBytes`). The decoder allocates the window, and
 * an allocation of 64 MiB or more triggers garbage collection in V8, so such a frame takes
 * milliseconds even if it is tiny.
 */
export const zstdWindowBytesPerCostByte = 256

/**
 * Each frame is charged a setup cost in bytes, and the sum of these costs is checked against the
 * decompressed size limit. The sum may exceed the limit by this much, so that a small limit does
 * not reject ordinary batches.
 */
export const freeFrameCostBytes = 512 * 1024

/** Maximum number of record errors reported for one batch. */
export const maxRecordErrors = 1000
