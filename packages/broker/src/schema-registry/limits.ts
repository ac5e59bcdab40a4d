// The limits that the registry's front and its coordinator share.

/** How long a request waits for a leader and for its commit, in ms. It outlasts a fail-over. */
export const requestTimeoutMs = 15_000

/**
 * How long a broker's first request waits instead, in ms. It may have to create the topic and start
 * the thread that parses schemas, which costs as much as a hundred later requests.
 */
export const firstRequestTimeoutMs = 30_000

/** How long a request waits for a starting broker, in ms. Clients can then try another in time. */
export const startWaitMs = 5_000

/** The part of the registry's memory that is for the cache of schemas by id. */
export const cacheFraction = 0.15
