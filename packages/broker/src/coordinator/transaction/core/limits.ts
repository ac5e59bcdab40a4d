// The resource limits of the transaction coordinator.

/**
 * Memory limits, in bytes, for the transactional ids that one broker coordinates. Above `newIds`,
 * new transactional ids are rejected. Above `all`, adding partitions to a transaction is rejected
 * too.
 */
export const maxTransactionsBytes = { newIds: 128 * 1024 * 1024, all: 192 * 1024 * 1024 } as const

/**
 * The maximum number of requests for one transactional id that may wait for the markers of its
 * previous transaction to be written, and the maximum wait in ms. Beyond either limit a request
 * fails with CONCURRENT_TRANSACTIONS, and the client retries it.
 */
export const maxHeldTransactionRequests = 64
export const maxTransactionHoldMs = 1_000
