// What the metadata tell the group coordinator.

import { expect, test } from 'vitest'
import { brokers, openReplica, partitionImage } from '../../partition/testing/replica.ts'
import type { GroupConfig } from './core/types.ts'
import { GroupPublisher } from './group-publisher.ts'
import type { GroupService } from './group-service.ts'

function publisher() {
  const told: string[] = []
  const groups = {
    elected: (partition: number) => told.push(`elected ${partition}`),
    resigned: (partition: number) => told.push(`resigned ${partition}`),
    configure: (config: GroupConfig) => told.push(`configured ${config}`),
    topicsDeleted: (topics: readonly { readonly name: string }[]) =>
      told.push(`deleted ${topics.map(({ name }) => name).join()}`),
  }
  const publisher = new GroupPublisher({
    groups: groups as never as GroupService,
    wallMs: () => 0,
    configOf: image => image as never as GroupConfig,
  })
  return { told, publisher }
}

async function led(topicName: string) {
  const { partition } = await openReplica()
  partition.lead(partitionImage(), brokers)
  return Object.assign(partition, { topicName })
}

test('leading a partition of the offsets topic begins and ends a shard', async () => {
  const { told, publisher: groups } = publisher()
  const partition = await led('__consumer_offsets')
  groups.leadershipChanged(partition, true)
  groups.leadershipChanged(partition, false)
  expect(told).toEqual(['elected 0', 'resigned 0'])
})

test('other topics are none of its business', async () => {
  const { told, publisher: groups } = publisher()
  groups.leadershipChanged(await led('orders'), true)
  expect(told).toEqual([])
})

test('a leadership that is over when it is told of begins no shard', async () => {
  const { told, publisher: groups } = publisher()
  const partition = await led('__consumer_offsets')
  partition.stop('NOT_LEADER_OR_FOLLOWER')
  groups.leadershipChanged(partition, true)
  expect(told).toEqual(['resigned 0'])
})

test('only topics that are gone are told of', () => {
  const { told, publisher: groups } = publisher()
  const [a, b] = [
    { name: 'a', id: 'a' },
    { name: 'b', id: 'b' },
  ]
  const topics = [
    { before: a, after: undefined },
    { before: b, after: b },
    { before: undefined, after: b },
  ]
  groups.publish({ topics, configs: [] } as never)
  groups.publish({ topics: [], configs: [] } as never)
  expect(told).toEqual(['deleted a'])
})

test('it is configured anew when a config of brokers was changed', () => {
  const { told, publisher: groups } = publisher()
  const after = 'as it is now'
  groups.publish({ topics: [], configs: [{ type: 'topic', name: 't' }], after } as never)
  expect(told).toEqual([])
  groups.publish({ topics: [], configs: [{ type: 'broker', name: '' }], after } as never)
  expect(told).toEqual(['configured as it is now'])
})
