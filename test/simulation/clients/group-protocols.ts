// The group protocols of the simulated consumers, and the options and broker configs for them.

import type { Random } from '@klamm/base'
import type { AssignorName, ConsumerOptions } from '@klamm/client'

/** `mixed`: each consumer chooses, so the group migrates back and forth as processes restart. */
export type GroupProtocols = 'classic' | 'consumer' | 'mixed'

export function groupProtocols(random: Random): GroupProtocols {
  return random.pick(['classic', 'classic', 'consumer', 'mixed'])
}

/** The client estimates the session timeout as 9 heartbeat intervals. */
export const consumerGroupConfigs = {
  'group.consumer.min.heartbeat.interval.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.consumer.min.session.timeout.ms': '4500',
  'group.consumer.session.timeout.ms': '4500',
}

/** Draws nothing from `random` for a classic group. */
export function protocolOptions(
  protocols: GroupProtocols,
  assignors: readonly AssignorName[],
  random: Random,
): Partial<ConsumerOptions<unknown, string>> {
  if (protocols === 'classic' || (protocols === 'mixed' && random.chance(0.6))) {
    return { assignors, sessionTimeoutMs: 4_000, heartbeatIntervalMs: 1_000 }
  }
  const groupRemoteAssignor = random.chance(0.5) ? undefined : random.pick(['uniform', 'range'])
  return { groupProtocol: 'consumer', groupRemoteAssignor }
}
