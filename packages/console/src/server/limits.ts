// The limits of the console, each with its reason.

/** Of one Kafka call, in ms: long enough for a failover, short enough for a person to wait. */
export const callTimeoutMs = 10_000

/** Of a call whose result a page can do without, in ms: one hung broker must not block the page. */
export const optionalTimeoutMs = 2_000

/** Of a request body: a record of Kafka's default maximum size in hex, with room to spare. */
export const maxBodyBytes = 4 * 1024 * 1024

/** Of the body of a login, which is read before the sender is known. */
export const maxLoginBytes = 16 * 1024

/** A user's connections and caches are released after this many ms without a request. */
export const idleMs = 15 * 60_000

/** A login ends after this many ms, so that a forgotten browser does not keep its access. */
export const loginMs = 12 * 3_600_000

/** Each login has its own connections to the brokers. The least recently used is logged out. */
export const maxLogins = 100

/** So that one user cannot log out all the others. */
export const maxLoginsPerUser = 10

/** Logins in progress. Brokers delay a failed one, so this also limits password guessing. */
export const maxPendingLogins = 8

/** Cached results per user. */
export const maxCacheEntries = 200

/** A search responds after this many ms, or this many bytes, with a cursor that continues it. */
export const searchMs = 3_000
export const searchBytes = 64 * 1024 * 1024

/** Searches in progress in the whole console; each may hold `searchBytes`. */
export const maxSearches = 8

/** A tail ends after this many ms or bytes, so that a forgotten tab does not load the brokers. */
export const tailMs = 10 * 60_000
export const tailBytes = 1024 * 1024 * 1024

/** Open tails per login, or in all if there is no login. */
export const maxTails = 8
