// The limits of the control API, each with its reason.

/** Longer than the 5 s after which most clients commit their offsets. */
export const defaultWaitMs = 10_000

/** A test that needs longer should advance the clock. */
export const maxWaitMs = 600_000

/** Each wait has clients of its own. The limit leaves connections for the requests that heal. */
export const maxWaits = 64

/**
 * How long the caller waits for an operation that is not a wait. A restart, for example, does not
 * finish while a majority of the brokers is down.
 */
export const operationMs = 120_000

/** The records of one response are held in memory, and then once more as JSON. */
export const maxRecords = 10_000
export const maxRecordBytes = 16 * 1024 * 1024

/** Healed faults whose hits and requests can still be read. The oldest is forgotten first. */
export const maxHealedFaults = 100

/** A snapshot keeps the records of its time in memory. */
export const maxSnapshots = 32
