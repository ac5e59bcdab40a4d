// The limits of the console, each with its reason.

/** Timeout of one Kafka call: long enough for a failover, short enough for a person to wait. */
export const callTimeoutMs = 10_000

/** Timeout of a call whose result is optional, so that one hung broker does not block the page. */
export const optionalTimeoutMs = 2_000

/** Maximum size of a login request's body, which is read before the sender is authenticated. */
export const maxLoginBytes = 16 * 1024

/** A user's connections and caches are released after this many ms without a request. */
export const idleMs = 15 * 60_000

/**
 * A login session expires after this many ms, so that a browser that was left logged in does not
 * keep its access.
 */
export const loginMs = 12 * 3_600_000

/**
 * Maximum number of login sessions, because each has its own broker connections. Beyond this limit,
 * the least recently used session is logged out.
 */
export const maxLogins = 100

/** Maximum login sessions per user, so that one user's logins cannot evict all other users. */
export const maxLoginsPerUser = 10

/**
 * Maximum number of login attempts in progress. Brokers delay their response to a failed attempt,
 * so this also limits password guessing.
 */
export const maxPendingLogins = 8

/** A list that is sorted by lag or job counts reads groups or queues for this many ms at most. */
export const sortMs = 4_000

/** Maximum number of cached results per user. */
export const maxCacheEntries = 200

/**
 * A message search returns after this many ms, or after scanning `searchBytes`, with a cursor for
 * the next page.
 */
export const searchMs = 3_000
export const searchBytes = 64 * 1024 * 1024

/** Maximum concurrent message searches across all users. Each may hold `searchBytes` in memory. */
export const maxSearches = 8

/**
 * A live tail ends after this many ms, or after scanning `tailBytes`, so that a forgotten browser
 * tab does not keep putting load on the brokers.
 */
export const tailMs = 10 * 60_000
export const tailBytes = 1024 * 1024 * 1024

/**
 * The maximum number of live tails, which stream a topic's new records to the browser. The limit
 * applies to each login session, or to the whole console if logins are disabled.
 */
export const maxTails = 8

/** Maximum concurrent exports across all users. Each holds one step of its search in memory. */
export const maxExports = 4
