import { type Admin, KafkaError } from '@klamm/client'
import { expect, test } from 'vitest'
import { movePartitions } from './move-partitions.ts'

const moves = [{ topic: 'orders', partition: 0, replicas: [2] }]

/** Describes `orders` on broker 1 until it has been reassigned, and then fails with `code`. */
function adminFailingWith(code: 'TOPIC_AUTHORIZATION_FAILED' | 'UNKNOWN_TOPIC_OR_PARTITION') {
  let result: object = { value: { partitions: [{ leaderId: 1, replicas: [1] }] } }
  return {
    describeTopics: async () => [{ key: 'orders', ...result }],
    alterPartitionReassignments: async () => {
      result = { error: new KafkaError(code, 'describing orders') }
    },
    listPartitionReassignments: async () => [],
    electLeaders: async () => [],
  } as unknown as Admin
}

test('a move whose outcome cannot be read is no success', async () => {
  const moving = movePartitions(adminFailingWith('TOPIC_AUTHORIZATION_FAILED'), moves)
  await expect(moving).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' })
})

test('a topic that is deleted during its move is skipped', async () => {
  const moving = movePartitions(adminFailingWith('UNKNOWN_TOPIC_OR_PARTITION'), moves)
  await expect(moving).resolves.toBeUndefined()
})
