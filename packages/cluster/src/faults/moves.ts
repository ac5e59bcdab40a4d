// Moves the leadership of a partition, or the coordination of a group, to a given broker.

import { shardPartition } from '@klamm/base'
import { type Clock, ConfigError } from '@klamm/base/env'
import type { Admin } from '@klamm/client'
import { movePartitions } from '../reassignment/move-partitions.ts'

export interface Mover {
  readonly admin: Admin
  readonly clock: Clock
}

/**
 * How long to wait for the target broker to be unfenced, and for it to be elected partition leader,
 * in ms. The limit applies to each of the two waits separately.
 */
const waitLimitMs = 30_000

const pollMs = 50

/** Resolves when broker `to` is the leader. Throws ConfigError, or the admin's KafkaError. */
export async function moveLeader(
  mover: Mover,
  { topic, partition, to }: { topic: string; partition: number; to: number },
): Promise<void> {
  const { admin } = mover
  const action = `cannot move the leader of ${topic}-${partition} to broker ${to}`
  const describe = async () => (await admin.describeTopics([topic]))[0]?.partitions ?? []
  const partitions = await describe()
  const { replicas } = partitions[partition] ?? {}
  if (replicas === undefined) {
    throw new ConfigError(
      `${topic} has no partition ${partition}: its partition count is ${partitions.length}`,
    )
  }
  await waitFor(mover, `${action}: the broker is still fenced`, async () => {
    const { brokers } = await admin.describeCluster({ includeFenced: true })
    return brokers.some(({ brokerId, isFenced }) => brokerId === to && !isFenced)
  })
  const others = replicas.filter(id => id !== to).slice(0, replicas.length - 1)
  await movePartitions(admin, [{ topic, partition, replicas: [to, ...others] }])
  await waitFor(mover, `${action}: the broker is still not in sync`, async () => {
    if ((await describe())[partition]?.leaderId === to) return true
    await admin.electLeaders({ partitions: [{ topic, partition }] }, { failures: 'return' })
    return false
  })
}

/**
 * Moves a group's coordinator to broker `to`. The group need not exist. Resolves and throws like
 * `moveLeader`.
 */
export async function moveCoordinator(mover: Mover, groupId: string, to: number): Promise<void> {
  const { admin } = mover
  // Imported lazily, so that broker code is loaded only when needed.
  const { offsetsTopic } = await import('@klamm/broker')
  // Describe the group to make sure that the offsets topic exists: brokers create it on the first
  // coordinator lookup.
  await admin.describeGroups([groupId], { failures: 'return' })
  const [description] = await admin.describeTopics([offsetsTopic])
  const partition = shardPartition(groupId, description?.partitions.length ?? 1)
  await moveLeader(mover, { topic: offsetsTopic, partition, to })
}

async function waitFor({ clock }: Mover, failure: string, holds: () => Promise<boolean>) {
  const deadlineMs = clock.monotonicMs() + waitLimitMs
  while (!(await holds())) {
    if (clock.monotonicMs() > deadlineMs) {
      throw new ConfigError(
        `${failure} after ${waitLimitMs / 1_000} s; ` +
          'if a fault was injected into this broker, heal that fault first',
      )
    }
    await clock.sleep(pollMs)
  }
}
