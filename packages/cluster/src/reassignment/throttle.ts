// Replication throttles for reassignments (KIP-73), so that clients are still served at full speed.
// In-sync replicas are not throttled.

import type { Admin, ConfigsToAlter } from '@klamm/client'
import type { PlacedPartition } from './plan-moves.ts'

const roles = ['leader', 'follower'] as const
const rateOf = (role: string): string => `${role}.replication.throttled.rate`
const replicasOf = (role: string): string => `${role}.replication.throttled.replicas`

/**
 * Limits the reassignment traffic that each broker sends and receives to `bytesPerSecond`.
 * Disposing of the result removes the throttle.
 */
export async function throttleMoves(
  admin: Admin,
  moves: readonly PlacedPartition[],
  bytesPerSecond: number,
): Promise<AsyncDisposable> {
  const partitionsOf = Map.groupBy(moves, ({ topic }) => topic)
  const topics = await admin.describeTopics([...partitionsOf.keys()])
  await admin.alterConfigs({
    resources: [
      { type: 'broker', name: '', configs: valuesOf(rateOf, () => bytesPerSecond) },
      ...topics.map(({ topic, partitions }): ConfigsToAlter => {
        const pairs = (partitionsOf.get(topic) ?? []).map(({ partition, replicas }) => {
          const present = partitions[partition]?.replicas ?? []
          const coming = replicas.filter(id => !present.includes(id))
          const pair = (id: number): string => `${partition}:${id}`
          // Add every current replica to the leader-side throttle list, because any of them may
          // become the leader during the reassignment.
          return { leader: present.map(pair), follower: coming.map(pair) }
        })
        const list = (role: 'leader' | 'follower') => pairs.flatMap(each => each[role]).join(',')
        return { type: 'topic', name: topic, configs: valuesOf(replicasOf, list) }
      }),
    ],
  })
  return { [Symbol.asyncDispose]: () => removeThrottleConfigs(admin, [...partitionsOf.keys()]) }
}

/** Removes throttles that an interrupted program left behind. Resolves with the affected topics. */
export async function liftThrottles(admin: Admin): Promise<readonly string[]> {
  const names = await admin.listTopics({ includeInternal: true })
  const configNames = roles.map(replicasOf)
  const found = await admin.describeConfigs({
    resources: names.map(name => ({ type: 'topic', name, configNames })),
  })
  const throttled = found.filter(({ configs }) => {
    return [...configs.values()].some(({ isDefault }) => !isDefault)
  })
  const topics = throttled.map(({ name }) => name)
  await removeThrottleConfigs(admin, topics)
  return topics
}

/** Ignores topics that were deleted in the meantime. */
async function removeThrottleConfigs(admin: Admin, topics: readonly string[]): Promise<void> {
  const resources: ConfigsToAlter[] = [
    { type: 'broker', name: '', configs: valuesOf(rateOf, () => null) },
    ...topics.map((name): ConfigsToAlter => {
      return { type: 'topic', name, configs: valuesOf(replicasOf, () => null) }
    }),
  ]
  for (const { error } of await admin.alterConfigs({ resources }, { failures: 'return' })) {
    if (error !== undefined && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
  }
}

function valuesOf<T>(nameOf: (role: string) => string, value: (role: 'leader' | 'follower') => T) {
  return Object.fromEntries(roles.map(role => [nameOf(role), value(role)]))
}
