// For tests of followers and their leaders in which nothing is throttled.

import type { ReplicationThrottle } from '../../fetch/fetch-reader.ts'

/** Replicas catch up as fast as they can. */
export const unthrottled: ReplicationThrottle = { waitMs: () => 0, recordBytes() {} }
