// DescribeProducers (61, KIP-664): returns a partition's producer state, for tools that find
// hanging transactions. Any replica responds, not just the leader, because those tools inspect the
// state on each broker.

import { DescribeProducers, type DescribeProducersResponse, errorCodes } from '@klamm/protocol'
import type { Partition } from '../partition/partition.ts'
import { handler } from '../request/handler.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'partitions'>
type Described = DescribeProducersResponse['topics'][number]['partitions'][number]

export const describeProducers = handler({
  schema: DescribeProducers,
  versions: [0, 0],
  handle({ partitions }: Needs, _context, request) {
    const isFirst = firstOccurrenceFilter()
    return {
      throttleTimeMs: 0,
      topics: request.topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.flatMap(partitionIndex => {
          if (!isFirst(name, partitionIndex)) return []
          const { partition, error } = partitions.find(undefined, name, partitionIndex)
          if (partition === undefined) return refused(partitionIndex, errorCodes[error])
          return describe(partition, partitionIndex)
        }),
      })),
    }
  },
  refuse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(index => refused(index, errorCode)),
    })),
  }),
})

function describe(partition: Partition, partitionIndex: number): Described {
  return {
    ...refused(partitionIndex, errorCodes.NONE),
    activeProducers: partition.log.producers.producers().map(producer => ({
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      lastSequence: producer.batches.at(-1)?.lastSequence ?? -1,
      lastTimestamp: producer.lastTimestamp,
      coordinatorEpoch: producer.coordinatorEpoch,
      currentTxnStartOffset: producer.currentTxnFirstOffset ?? -1,
    })),
  }
}

function refused(partitionIndex: number, errorCode: number): Described {
  return { partitionIndex, errorCode, errorMessage: null, activeProducers: [] }
}
