// Limits on input from a peer. In addition to enforcing these limits, the decoder checks each
// declared length against the bytes actually received before it allocates memory.

/** Maximum string size in UTF-8 bytes: the largest int16 length. Applies to compact strings too. */
export const maxStringBytes = 0x7fff

/**
 * Error messages are truncated to this many UTF-16 code units. Each unit encodes to at most 3 bytes
 * of UTF-8, so a truncated message fits within `maxStringBytes`.
 */
export const maxErrorMessageLength = 10_000

/** Default maximum frame size, excluding the length prefix. */
export const defaultMaxFrameBytes = 100 * 1024 * 1024

/** Byte strings and records of at least this size are sent by reference instead of being copied. */
export const minBytesByReference = 4096

/**
 * Maximum total number of array elements in one request. An element of a few bytes can decode to an
 * object of several hundred bytes, so without this limit one large frame could exhaust memory.
 */
export const maxListedItems = 200_000

/**
 * In an array of numbers, this many elements count as one item toward `maxListedItems`. Decoded
 * numbers need little memory until the response is built.
 */
export const numbersPerItem = 5
