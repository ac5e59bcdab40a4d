// A replication throttle that never throttles, for tests of followers and leaders.

import type { ReplicationThrottle } from '../../fetch/fetch-types.ts'

/** Replicas catch up as fast as they can. */
export const unthrottled: ReplicationThrottle = { waitMs: () => 0, recordBytes() {} }
