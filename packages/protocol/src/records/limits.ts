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
 * A zstd frame's declared window size is divided by this number and added to the frame's estimated
 * decoding work, which is measured in output bytes (see `DecompressedOutput.costBytes`). The
 * decoder allocates the window, and an allocation of 64 MiB or more triggers garbage collection in
 * V8, so such a frame takes milliseconds even if it is tiny.
 */
export const zstdWindowBytesPerCostByte = 256

/**
 * Limits the number of compressed frames in a batch. Each frame is charged a setup cost in bytes
 * (see `frameCostBytes`). A batch is rejected if its total setup cost exceeds the decompressed size
 * limit plus this allowance. The allowance keeps a small limit from rejecting ordinary batches.
 */
export const freeFrameCostBytes = 512 * 1024

/** Maximum number of record errors reported for one batch. */
export const maxRecordErrors = 1000
