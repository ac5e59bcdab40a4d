// Pins the APIs and version ranges that the broker advertises, because clients depend on them.

import { apiNameOf } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { advertised } from '../request/advertised-versions.ts'
import { handlers } from './index.ts'

const ranges = advertised(handlers).map(({ apiKey, minVersion, maxVersion }) => {
  return `${apiNameOf(apiKey)} ${minVersion}-${maxVersion}`
})

// Older clients need the lowest versions (see KIP-896): KafkaJS needs DeleteTopics 1, aiokafka
// needs FindCoordinator 1, and librdkafka detects compression support by Produce 0 (KAFKA-18659).
// sarama 1.38 and kafka-go 0.4.47 send versions that Kafka 4.0 removed, whatever is advertised.
const promised = [
  'Produce 0-13',
  'Fetch 4-18',
  'ListOffsets 1-11',
  'Metadata 0-13',
  'OffsetCommit 1-10',
  'OffsetFetch 1-10',
  'FindCoordinator 0-6',
  // Some clients still require versions 0 and 1 (KAFKA-19444).
  'JoinGroup 0-9',
  'Heartbeat 0-4',
  'LeaveGroup 0-5',
  'SyncGroup 0-5',
  'DescribeGroups 0-6',
  'ListGroups 0-5',
  'SaslHandshake 0-1',
  'ApiVersions 0-5',
  'CreateTopics 0-7',
  'DeleteTopics 0-6',
  'DeleteRecords 0-2',
  'InitProducerId 0-5',
  'OffsetForLeaderEpoch 2-4',
  'AddPartitionsToTxn 0-5',
  'AddOffsetsToTxn 0-4',
  'EndTxn 0-5',
  'WriteTxnMarkers 1-2',
  'TxnOffsetCommit 0-6',
  'DescribeAcls 0-3',
  'CreateAcls 0-3',
  'DeleteAcls 0-3',
  'DescribeConfigs 0-4',
  'AlterConfigs 0-2',
  'DescribeLogDirs 0-5',
  'SaslAuthenticate 0-2',
  'CreatePartitions 0-3',
  'DeleteGroups 0-2',
  'ElectLeaders 0-2',
  'IncrementalAlterConfigs 0-1',
  'AlterPartitionReassignments 0-1',
  'ListPartitionReassignments 0-0',
  'OffsetDelete 0-0',
  'DescribeClientQuotas 0-1',
  'AlterClientQuotas 0-1',
  'DescribeUserScramCredentials 0-0',
  'AlterUserScramCredentials 0-0',
  'DescribeQuorum 0-2',
  'UpdateFeatures 0-2',
  'DescribeCluster 0-2',
  'DescribeProducers 0-0',
  'UnregisterBroker 0-0',
  'DescribeTransactions 0-0',
  'ListTransactions 0-2',
  'ConsumerGroupHeartbeat 0-1',
  'ConsumerGroupDescribe 0-1',
  'ListConfigResources 0-1',
  'DescribeTopicPartitions 0-0',
  'ShareGroupHeartbeat 1-1',
  'ShareGroupDescribe 1-1',
  'ShareFetch 1-2',
  'ShareAcknowledge 1-2',
  'AddRaftVoter 0-1',
  'RemoveRaftVoter 0-0',
  'DescribeShareGroupOffsets 0-1',
  'AlterShareGroupOffsets 0-0',
  'DeleteShareGroupOffsets 0-0',
  'DescribeSchedule 0-0',
  'DescribeSharePartitions 0-0',
  'AlterJobs 0-1',
  'ClaimJobs 0-1',
  'DescribeJobs 0-0',
  'Backup 0-0',
  'RecoverQuorum 0-0',
]

test('every API is advertised from the oldest to the newest version that clients need', () => {
  expect(ranges).toEqual(promised)
})

test('handlers are sorted by API key, without duplicates', () => {
  const keys = handlers.map(({ schema }) => schema.key)
  expect(keys).toEqual([...new Set(keys)].sort((a, b) => a - b))
})
