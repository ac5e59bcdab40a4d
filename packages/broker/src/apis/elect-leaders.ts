// ElectLeaders (43): preferred leader election (KIP-183) or, from v1, unclean election for
// leaderless partitions, which may lose records (KIP-460). Runs on the active controller.

import { ElectLeaders, type ElectLeadersResponse, errorCodes, KafkaError } from '@klamm/protocol'
import type { ElectedPartition, ElectionType } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>
type TopicResult = ElectLeadersResponse['replicaElectionResults'][number]

const electionTypes: ReadonlyMap<number, ElectionType> = new Map([
  [0, 'preferred'],
  [1, 'unclean'],
])

export const electLeaders = handler({
  schema: ElectLeaders,
  versions: [0, 2],
  runsOn: 'controller',
  // Safe to retry: a retry gets ELECTION_NOT_NEEDED, which clients treat as success.
  async handle({ controller }: Needs, _context, request) {
    const electionType = electionTypes.get(request.electionType)
    if (electionType === undefined) {
      throw new KafkaError('INVALID_REQUEST', `unknown election type ${request.electionType}`)
    }
    const partitions = request.topicPartitions?.flatMap(({ topic, partitions: indexes }) =>
      indexes.map(partitionIndex => ({ topicName: topic, partitionIndex })),
    )
    const elected = await controller.run(active =>
      active.electLeaders({ electionType, partitions }),
    )
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      replicaElectionResults: byTopic(elected),
    }
  },
})

function byTopic(elected: readonly ElectedPartition[]): TopicResult[] {
  const groups = Map.groupBy(elected, ({ topicName }) => topicName)
  return [...groups].map(([topic, results]) => ({
    topic,
    partitionResult: results.map(({ partitionIndex, error, message }) => ({
      partitionId: partitionIndex,
      errorCode: errorCodes[error],
      errorMessage: message ?? null,
    })),
  }))
}
