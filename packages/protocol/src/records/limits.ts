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
 * Converts the window size of a zstd frame into a decoding cost. Allocating 256 bytes of window
 * counts as much as producing one byte of output.
 *
 * Even a tiny frame can declare a large window, which the decoder has to allocate. Allocating 64
 * MiB or more triggers a garbage collection that takes milliseconds.
 */
export const zstdWindowBytesPerCostByte = 256

/**
 * Setting up a decoder takes time, so the number of compressed frames in a batch is limited. Each
 * frame has a cost in bytes, normally `frameCostBytes`. A batch is rejected if the total cost of
 * its frames exceeds the maximum decompressed size plus this allowance. Without the allowance, a
 * very low maximum would reject even a batch with few frames.
 */
export const freeFrameCostBytes = 512 * 1024

/** Maximum number of record errors reported for one batch. */
export const maxRecordErrors = 1000
