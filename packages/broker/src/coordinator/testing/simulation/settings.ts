// The sizes and timeouts of all simulated groups.

import { defaultConsumerGroupConfig } from '../../group/core/consumer/types.ts'
import type { GroupConfig } from '../../group/core/types.ts'

/** The partition count of topic `t`, which all members consume. */
export const partitionCount = 6
export const sessionTimeoutMs = 6_000
export const rebalanceTimeoutMs = 12_000
export const retentionMs = 60_000

const fixed = (value: number) => ({ value, min: value, max: value })

export const config: Partial<GroupConfig> = {
  initialRebalanceDelayMs: 500,
  offsetsRetentionMs: retentionMs,
  offsetsRetentionCheckIntervalMs: 5_000,
  consumer: {
    ...defaultConsumerGroupConfig,
    sessionTimeoutMs: fixed(sessionTimeoutMs),
    heartbeatIntervalMs: fixed(1_000),
    assignmentIntervalMs: fixed(500),
  },
}
