import { TestClock } from '@klamm/base/testing'
import { errorCodes, type ListOffsetsRequest, Metadata } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { MetadataImage } from '../../metadata/index.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import { settled } from '../../testing/turns.ts'
import { LogOffsets, latest } from './log-offsets.ts'

test('retries if the leader still has a deleted topic with the same name', async () => {
  const clock = new TestClock()
  const topic = { name: 't', partitions: [{ leader: 1 }] }
  const image = { topics: { byId: () => topic } } as unknown as MetadataImage
  let onLeader = { topicId: 'old', endOffset: 1_000 }
  const send = async (_id: number, schema: unknown, _version: number, request: unknown) => {
    if (schema === Metadata) {
      const errorCode = errorCodes[onLeader.topicId === 'new' ? 'NONE' : 'UNKNOWN_TOPIC_ID']
      return { topics: [{ topicId: 'new', name: 't', errorCode }] }
    }
    const partitions = [{ errorCode: errorCodes.NONE, offset: onLeader.endOffset }]
    return { topics: (request as ListOffsetsRequest).topics.map(() => ({ partitions })) }
  }
  const offsets = new LogOffsets({ clock, image: () => image, send: send as SendToBroker })
  const options = { isReadCommitted: false, signal: new AbortController().signal }
  const found = offsets.at([{ topicId: 'new', partition: 0 }], () => latest, options)
  await settled()
  onLeader = { topicId: 'new', endOffset: 0 }
  clock.advance(10)
  expect(await found).toEqual([0])
})
