// The operation and resource that each API requires, following Kafka's rules. guard.ts enforces the
// table before a handler runs. An API without a row cannot have a handler.

import {
  AddOffsetsToTxn,
  AddPartitionsToTxn,
  AlterConfigs,
  AlterShareGroupOffsets,
  type ApiName,
  ConsumerGroupDescribe,
  ConsumerGroupHeartbeat,
  CreatePartitions,
  CreateTopics,
  DeleteGroups,
  DeleteRecords,
  DeleteShareGroupOffsets,
  DeleteTopics,
  DescribeConfigs,
  DescribeGroups,
  DescribeProducers,
  DescribeSchedule,
  DescribeShareGroupOffsets,
  DescribeSharePartitions,
  DescribeTransactions,
  EndTxn,
  FindCoordinator,
  Heartbeat,
  IncrementalAlterConfigs,
  InitProducerId,
  JoinGroup,
  LeaveGroup,
  ListGroups,
  ListOffsets,
  OffsetCommit,
  OffsetDelete,
  OffsetFetch,
  OffsetForLeaderEpoch,
  Produce,
  ShareAcknowledge,
  ShareFetch,
  ShareGroupDescribe,
  ShareGroupHeartbeat,
  SyncGroup,
  TxnOffsetCommit,
} from '@klamm/protocol'
import { type AccessRow, row } from './acl-rule.ts'
import {
  addsPartitions,
  alteredConfigs,
  changed,
  cluster,
  configs,
  coordinator,
  either,
  group,
  need,
  producerId,
  subscription,
  topic,
  transactionalId,
  transactionalOffsets,
  withWrittenTopics,
} from './required-acls.ts'
import { filterCreated, filterGroups, filterOffsets } from './response-filters.ts'

/** Open to all clients, even before authentication. */
const unauthenticated: AccessRow = {}

/** Inter-broker APIs, which clients cannot call regardless of their ACLs. */
const brokers: AccessRow = { whole: cluster('clusterAction') }

const shareMember = need(
  'read',
  'group',
  ({ groupId }: { groupId: string | null }) => groupId ?? '',
)

export const accessTable = {
  Produce: row(Produce, {
    whole: need('write', 'transactionalId', ({ transactionalId }) => transactionalId ?? undefined),
    items: [{ asked: 'topicData', answered: 'responses', need: topic('write') }],
  }),
  Fetch: { inside: 'Read Topic' },
  ListOffsets: row(ListOffsets, {
    items: [{ asked: 'topics', answered: 'topics', need: topic('describe') }],
  }),
  Metadata: { inside: 'Describe Topic; Create Cluster or Create Topic to auto-create a topic' },
  OffsetCommit: row(OffsetCommit, {
    whole: group('read'),
    items: [{ asked: 'topics', answered: 'topics', need: topic('read') }],
  }),
  OffsetFetch: row(OffsetFetch, {
    whole: need('describe', 'group', ({ groupId }, { apiVersion }) => {
      return apiVersion < 8 ? groupId : undefined
    }),
    items: [{ asked: 'groups', answered: 'groups', need: group('describe') }],
    inside: 'Describe Topic',
    filterResponse: filterOffsets,
  }),
  FindCoordinator: row(FindCoordinator, {
    whole: coordinator(({ key }, { apiVersion }) => (apiVersion < 4 ? key : undefined)),
    items: [{ asked: 'coordinatorKeys', answered: 'coordinators', need: coordinator(key => key) }],
  }),
  JoinGroup: row(JoinGroup, { whole: group('read'), waits: true }),
  Heartbeat: row(Heartbeat, { whole: group('read') }),
  LeaveGroup: row(LeaveGroup, { whole: group('read') }),
  SyncGroup: row(SyncGroup, { whole: group('read'), waits: true }),
  DescribeGroups: row(DescribeGroups, {
    items: [{ asked: 'groups', answered: 'groups', need: group('describe') }],
  }),
  ListGroups: row(ListGroups, {
    inside: 'Describe Cluster or Describe Group',
    filterResponse: filterGroups,
  }),
  SaslHandshake: unauthenticated,
  ApiVersions: unauthenticated,
  CreateTopics: row(CreateTopics, {
    items: [
      {
        asked: 'topics',
        answered: 'topics',
        need: withWrittenTopics(changed(either(cluster('create'), topic('create')))),
      },
    ],
    inside: 'DescribeConfigs Topic',
    filterResponse: filterCreated,
  }),
  DeleteTopics: row(DeleteTopics, {
    items: [
      { asked: 'topicNames', answered: 'responses', need: changed(topic('delete')) },
      { asked: 'topics', answered: 'responses', need: changed(topic('delete')) },
    ],
  }),
  DeleteRecords: row(DeleteRecords, {
    items: [{ asked: 'topics', answered: 'topics', need: topic('delete') }],
  }),
  InitProducerId: row(InitProducerId, { whole: producerId }),
  OffsetForLeaderEpoch: row(OffsetForLeaderEpoch, {
    items: [{ asked: 'topics', answered: 'topics', need: topic('describe') }],
  }),
  AddPartitionsToTxn: row(AddPartitionsToTxn, {
    whole: addsPartitions,
    inside: 'Write Topic (up to v3)',
  }),
  AddOffsetsToTxn: row(AddOffsetsToTxn, { whole: transactionalOffsets }),
  EndTxn: row(EndTxn, { whole: transactionalId('write') }),
  WriteTxnMarkers: { whole: either(cluster('alter'), cluster('clusterAction')) },
  TxnOffsetCommit: row(TxnOffsetCommit, {
    whole: transactionalOffsets,
    items: [{ asked: 'topics', answered: 'topics', need: topic('read') }],
  }),
  DescribeAcls: { whole: cluster('describe') },
  CreateAcls: { whole: cluster('alter') },
  DeleteAcls: { whole: cluster('alter') },
  DescribeConfigs: row(DescribeConfigs, {
    items: [{ asked: 'resources', answered: 'results', need: configs('describeConfigs') }],
  }),
  AlterConfigs: row(AlterConfigs, {
    items: [
      { asked: 'resources', answered: 'responses', need: withWrittenTopics(alteredConfigs('all')) },
    ],
    inside: 'Alter Cluster for broker configs',
  }),
  AlterReplicaLogDirs: { whole: cluster('alter') },
  DescribeLogDirs: { whole: cluster('describe') },
  SaslAuthenticate: unauthenticated,
  CreatePartitions: row(CreatePartitions, {
    items: [{ asked: 'topics', answered: 'results', need: changed(topic('alter')) }],
  }),
  DeleteGroups: row(DeleteGroups, {
    items: [{ asked: 'groupsNames', answered: 'results', need: group('delete') }],
  }),
  ElectLeaders: { whole: cluster('alter') },
  IncrementalAlterConfigs: row(IncrementalAlterConfigs, {
    items: [
      {
        asked: 'resources',
        answered: 'responses',
        need: withWrittenTopics(alteredConfigs('some')),
      },
    ],
    inside: 'Alter Cluster for access control configs',
  }),
  AlterPartitionReassignments: { whole: cluster('alter') },
  ListPartitionReassignments: { whole: cluster('describe') },
  OffsetDelete: row(OffsetDelete, {
    whole: group('delete'),
    items: [{ asked: 'topics', answered: 'topics', need: topic('read') }],
  }),
  DescribeClientQuotas: { whole: cluster('describeConfigs') },
  AlterClientQuotas: { whole: cluster('alterConfigs') },
  DescribeUserScramCredentials: { whole: cluster('describe') },
  AlterUserScramCredentials: { whole: cluster('alter') },
  DescribeQuorum: { whole: cluster('describe') },
  AlterPartition: brokers,
  UpdateFeatures: { whole: cluster('alter') },
  Envelope: brokers,
  DescribeCluster: { inside: 'Describe Cluster to list the authorized operations' },
  DescribeProducers: row(DescribeProducers, {
    items: [{ asked: 'topics', answered: 'topics', need: topic('read') }],
  }),
  BrokerRegistration: brokers,
  BrokerHeartbeat: brokers,
  UnregisterBroker: { whole: cluster('alter') },
  DescribeTransactions: row(DescribeTransactions, {
    items: [
      {
        asked: 'transactionalIds',
        answered: 'transactionStates',
        need: transactionalId('describe'),
      },
    ],
    inside: 'Describe Topic',
  }),
  ListTransactions: { inside: 'Describe TransactionalId' },
  AllocateProducerIds: brokers,
  ConsumerGroupHeartbeat: row(ConsumerGroupHeartbeat, { whole: subscription }),
  ConsumerGroupDescribe: row(ConsumerGroupDescribe, {
    items: [{ asked: 'groupIds', answered: 'groups', need: group('describe') }],
    inside: 'Describe Topic',
  }),
  AssignReplicasToDirs: brokers,
  ListConfigResources: { whole: cluster('describeConfigs') },
  DescribeTopicPartitions: { inside: 'Describe Topic' },
  ShareGroupHeartbeat: row(ShareGroupHeartbeat, { whole: subscription }),
  ShareGroupDescribe: row(ShareGroupDescribe, {
    items: [{ asked: 'groupIds', answered: 'groups', need: group('describe') }],
    inside: 'Describe Topic',
  }),
  ShareFetch: row(ShareFetch, { whole: shareMember, waits: true, inside: 'Read Topic' }),
  ShareAcknowledge: row(ShareAcknowledge, { whole: shareMember, inside: 'Read Topic' }),
  AddRaftVoter: { whole: cluster('alter') },
  RemoveRaftVoter: { whole: cluster('alter') },
  DescribeShareGroupOffsets: row(DescribeShareGroupOffsets, {
    items: [{ asked: 'groups', answered: 'groups', need: group('describe') }],
    inside: 'Describe Topic',
  }),
  AlterShareGroupOffsets: row(AlterShareGroupOffsets, {
    whole: group('read'),
    items: [{ asked: 'topics', answered: 'responses', need: topic('read') }],
  }),
  DeleteShareGroupOffsets: row(DeleteShareGroupOffsets, {
    whole: group('delete'),
    items: [{ asked: 'topics', answered: 'responses', need: topic('read') }],
  }),
  DescribeSchedule: row(DescribeSchedule, {
    whole: {
      text: 'Describe Topic; Read Topic, for entries',
      refusal(asked, question, request) {
        const hasEntries = asked.partitions.some(each => each.maxEntries > 0 || each.ids.length > 0)
        return topic(hasEntries ? 'read' : 'describe').refusal(asked.topic, question, request)
      },
    },
  }),
  DescribeSharePartitions: row(DescribeSharePartitions, {
    whole: group('describe'),
    inside: 'Describe Topic',
  }),
  ShareState: brokers,
} as const satisfies { readonly [N in ApiName]?: AccessRow }

/** The APIs in `accessTable`. Only these may have a handler, so that none skips authorization. */
export type GuardedApi = keyof typeof accessTable
