// The releases of Apache Kafka to which `klamm.kafka.version` can limit a broker. The API versions
// are the highest stable ones in each release's message definitions. An API that a release has
// only as a preview, which is off by default, counts from the release that turns it on.

import type { ConfigTable } from './definition.ts'

type Levels = Readonly<Record<string, number>>

export interface KafkaVersion {
  /** The highest version of each API. */
  readonly apis: Levels
  /** The highest level of each feature. */
  readonly features: Levels
}

/** What each release adds to the one before it. */
// biome-ignore format: a table
const releases: Readonly<Record<string, readonly [apis: Levels, features?: Levels]>> = {
  '2.8': [{
    Produce: 9, Fetch: 12, ListOffsets: 6, Metadata: 11, OffsetCommit: 8, OffsetFetch: 7,
    FindCoordinator: 3, JoinGroup: 7, Heartbeat: 4, LeaveGroup: 4, SyncGroup: 5, DescribeGroups: 5,
    ListGroups: 4, SaslHandshake: 1, ApiVersions: 3, CreateTopics: 7, DeleteTopics: 6,
    DeleteRecords: 2, InitProducerId: 4, OffsetForLeaderEpoch: 4, AddPartitionsToTxn: 3,
    AddOffsetsToTxn: 3, EndTxn: 3, WriteTxnMarkers: 1, TxnOffsetCommit: 3, DescribeAcls: 2,
    CreateAcls: 2, DeleteAcls: 2, DescribeConfigs: 4, AlterConfigs: 2, DescribeLogDirs: 2,
    SaslAuthenticate: 2, CreatePartitions: 3, DeleteGroups: 2, ElectLeaders: 2,
    IncrementalAlterConfigs: 1, AlterPartitionReassignments: 0, ListPartitionReassignments: 0,
    OffsetDelete: 0, DescribeClientQuotas: 1, AlterClientQuotas: 1, DescribeUserScramCredentials: 0,
    AlterUserScramCredentials: 0, DescribeQuorum: 0, UpdateFeatures: 0, DescribeCluster: 0,
    DescribeProducers: 0,
  }],
  '3.0': [{
    ListOffsets: 7, OffsetFetch: 8, FindCoordinator: 4, DescribeTransactions: 0,
    ListTransactions: 0,
  }],
  '3.1': [{ Fetch: 13, Metadata: 12 }],
  '3.2': [{ JoinGroup: 9, LeaveGroup: 5, DescribeLogDirs: 3 }],
  '3.3': [{
    DescribeAcls: 3, CreateAcls: 3, DeleteAcls: 3, DescribeLogDirs: 4, DescribeQuorum: 1,
    UpdateFeatures: 1, UnregisterBroker: 0,
  }, { 'metadata.version': 7 }],
  '3.4': [{}, { 'metadata.version': 8 }],
  '3.5': [{ Fetch: 15, ListOffsets: 8 }, { 'metadata.version': 11 }],
  '3.6': [{ AddPartitionsToTxn: 4 }, { 'metadata.version': 14 }],
  '3.7': [{
    Produce: 10, Fetch: 16, OffsetCommit: 9, OffsetFetch: 9, DescribeCluster: 1,
    ListConfigResources: 0,
  }, { 'metadata.version': 19 }],
  '3.8': [{
    Produce: 11, FindCoordinator: 5, ListGroups: 5, InitProducerId: 5, AddPartitionsToTxn: 5,
    AddOffsetsToTxn: 4, EndTxn: 4, TxnOffsetCommit: 4, ListTransactions: 1,
    DescribeTopicPartitions: 0,
  }, { 'metadata.version': 20 }],
  '3.9': [{
    Fetch: 17, ListOffsets: 9, FindCoordinator: 6, ApiVersions: 4, DescribeQuorum: 2,
    AddRaftVoter: 0, RemoveRaftVoter: 0,
  }, { 'metadata.version': 21 }],
  '4.0': [{
    Produce: 12, ListOffsets: 10, Metadata: 13, DescribeGroups: 6, EndTxn: 5, TxnOffsetCommit: 5,
    UpdateFeatures: 2, DescribeCluster: 2, ConsumerGroupHeartbeat: 1, ConsumerGroupDescribe: 1,
  }, { 'metadata.version': 25, 'group.version': 1, 'transaction.version': 2 }],
  '4.1': [{
    Produce: 13, Fetch: 18, AlterPartitionReassignments: 1, ListTransactions: 2,
    ListConfigResources: 1,
  }],
  '4.2': [{
    ListOffsets: 11, OffsetCommit: 10, OffsetFetch: 10, WriteTxnMarkers: 2, AddRaftVoter: 1,
    ShareGroupHeartbeat: 1, ShareGroupDescribe: 1, ShareFetch: 2, ShareAcknowledge: 2,
    DescribeShareGroupOffsets: 1, AlterShareGroupOffsets: 0, DeleteShareGroupOffsets: 0,
  }, { 'share.version': 1 }],
}

/** Accepts `3.8`, `3.8.1` and MSK's names, such as `3.8.x.kraft`. Undefined for any other text. */
export function kafkaVersionOf(text = ''): KafkaVersion | undefined {
  const name = /^(\d\.\d)(?:\.(?:\d+|x)(?:\.\w+)?)?$/.exec(text.trim())?.[1]
  const [apis, features] = [{}, {}]
  for (const [release, added] of Object.entries(releases)) {
    Object.assign(apis, added[0])
    Object.assign(features, added[1])
    if (release === name) return { apis, features }
  }
  return undefined
}

export function problemWithKafkaVersion(text: string): string | undefined {
  return kafkaVersionOf(text) ? undefined : `must be one of ${Object.keys(releases).join(', ')}`
}

/** The topic configs that Kafka 4 has removed or narrowed, as Kafka 3 defines them. */
export const kafka3TopicConfigs: ConfigTable = {
  'message.downconversion.enable': { type: 'boolean', ignored: true },
  'message.format.version': { type: 'string', nonEmpty: true, ignored: true },
  'message.timestamp.difference.max.ms': { type: 'long', min: 0 },
  'segment.bytes': { type: 'int', min: 14 },
}
