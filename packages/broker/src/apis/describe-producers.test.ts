import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { appendTo, partitionImage } from '../partition/testing/replica.ts'
import { describeProducers } from './describe-producers.ts'
import { ask } from './testing/ask.ts'
import { ledTopic } from './testing/led-topic.ts'

test('a replica returns its active producers even if it is a follower', async () => {
  const { services, partition } = await ledTopic()
  appendTo(partition.log, 1, { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  partition.follow(partitionImage({ leader: 2, leaderEpoch: 2 }))
  const topics = [{ name: 'orders', partitionIndexes: [0, 1] }]
  const answer = await ask(describeProducers, services, { apiVersion: 0 }, { topics })
  const told = answer.topics[0]?.partitions.map(({ errorCode, activeProducers }) => {
    return { errorCode, ids: activeProducers.map(({ producerId }) => producerId) }
  })
  expect(told).toEqual([
    { errorCode: errorCodes.NONE, ids: [7] },
    { errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, ids: [] },
  ])
})
