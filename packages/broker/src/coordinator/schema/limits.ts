// The limits that the registry's front and its coordinator share.

/** How long a request waits for a leader and for its commit, in ms. It outlasts a fail-over. */
export const requestTimeoutMs = 15_000

/** The part of the registry's memory that is for the cache of schemas by id. */
export const cacheFraction = 0.15
