// Bounds on what is accepted from a peer. A length that a peer claims is checked against the bytes
// that are really there before anything is allocated; these bounds come on top of that.

/** Longest string, in bytes of UTF-8: what a signed 16-bit length can say, in every encoding. */
export const maxStringBytes = 0x7fff

/** Error messages are truncated to this many UTF-16 units; each takes at most 3 bytes. */
export const maxErrorMessageLength = 10_000

/** Longest frame, without its length prefix, unless the owner of the connection says otherwise. */
export const defaultMaxFrameBytes = 100 * 1024 * 1024

/** Byte strings and records from here on are sent by reference instead of being copied. */
export const minBytesByReference = 4096

/**
 * What the lists of one request may have all together. A few bytes of a frame become an object of
 * some hundred: without this bound one large frame takes all memory there is.
 */
export const maxListedItems = 200_000

/** So many numbers count as one item: they are small until they are answered. */
export const numbersPerItem = 5
