// The resource limits of the transaction coordinator.

/**
 * Memory limits, in bytes, for the transactional ids that one broker coordinates. Above `newIds`,
 * new transactional ids are rejected. Above `all`, adding partitions to a transaction is rejected
 * too.
 */
export const maxTransactionsBytes = { newIds: 128 * 1024 * 1024, all: 192 * 1024 * 1024 } as const

/**
 * How many requests of one transactional id may wait for the markers of its previous transaction,
 * and for how long, in ms. Beyond either limit they get CONCURRENT_TRANSACTIONS, which clients
 * retry.
 */
export const maxHeldTransactionRequests = 64
export const maxTransactionHoldMs = 1_000
