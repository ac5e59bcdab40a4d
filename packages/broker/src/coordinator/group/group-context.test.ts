import { expect, test } from 'vitest'
import { metadataOf } from '../../apis/testing/metadata.ts'
import { staticLayers } from '../../config/effective.ts'
import { imageAfter, type MetadataRecord } from '../../metadata/index.ts'
import { aliceMay } from '../../security/authorization/testing/access-of.ts'
import { defaultConsumerGroupConfig } from './core/consumer/types.ts'
import { groupConfig } from './group-config.ts'
import { ImageContext } from './group-context.ts'
import { PatternResolver } from './pattern-resolver.ts'

const topicId = 'AAAAAAAAAAAAAAAAAAAABQ'
const imageWith = (...leaders: number[]) => metadataOf([{ name: 't', id: topicId, leaders }]).image
const image = imageWith(1)
const after = (record: MetadataRecord) => imageAfter(image, [record], { offset: 2, epoch: 1 })
const acl = aliceMay({ resourceType: 'topic', resourceName: 't' })

test.each([
  ['a new leader', imageWith(2), false],
  ['a new partition', imageWith(1, 1), true],
  ['a deleted topic', after({ kind: 'removeTopic', topicId }), true],
  ['a new ACL', after({ kind: 'acl', ...acl }), true],
])('only changes that affect subscriptions change the version: %s', (_what, next, isChange) => {
  let current = image
  const context = new ImageContext(() => current, undefined)
  const before = context.metadataVersion()
  current = next
  expect(context.metadataVersion() !== before).toBe(isChange)
})

test('an expensive pattern is resolved over several event loop iterations', async () => {
  const names = Array.from({ length: 5 }, (_, i) => `${'t'.repeat(240)}${i}`)
  const many = metadataOf(names.map(name => ({ name, id: name, leaders: [1] }))).image
  let turns = 0
  const nextTurn = async () => {
    turns += 1
  }
  const resolver = new PatternResolver({
    image: () => many,
    metadataVersion: () => 3,
    nextTurn,
    isInUse: () => true,
  })
  const request = { groupId: 'g', pattern: 't{1,1000}[04]', mayDescribe: () => true }
  const resolution = await resolver.resolve(request, new AbortController().signal)
  expect(resolution).toEqual({ topics: new Set([names[0], names[4]]), version: 3 })
  expect(turns).toBeGreaterThan(5)
})

test('the broker configs of consumer groups are read in Kafka’s format', () => {
  const read = (config: Record<string, string>) => {
    return groupConfig(staticLayers(new Map(Object.entries(config)))).consumer
  }
  expect(read({})).toEqual(defaultConsumerGroupConfig)
  const range = 'org.apache.kafka.coordinator.group.assignor.RangeAssignor'
  const config = {
    'group.consumer.assignors': `com.example.Custom, ${range}`,
    'group.consumer.migration.policy': 'UPGRADE',
  }
  expect(read(config)).toMatchObject({
    assignors: ['range'],
    mayUpgrade: true,
    mayDowngrade: false,
  })
})
