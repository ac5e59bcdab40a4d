// Checks that programs written against KafkaJS's types compile against ours, for both arguments and
// results. The compiler performs the test.

import type * as theirs from 'kafkajs'
import kafkajs from 'kafkajs'
import { expect, test } from 'vitest'
import * as ours from './index.ts'

/**
 * Exports left out of the comparison. KafkaJS's types declare a number where the value is a list.
 */
type Mistyped = 'KafkaJSStaleTopicMetadataAssignment' | 'default'

const library: Omit<typeof theirs, Mistyped> = ours

/** Types that programs only pass to the library: KafkaJS's type must be assignable to ours. */
interface Taken {
  KafkaConfig: [theirs.KafkaConfig, ours.KafkaConfig]
  ConsumerConfig: [theirs.ConsumerConfig, ours.ConsumerConfig]
  PartitionAssigner: [theirs.PartitionAssigner, ours.PartitionAssigner]
}

/** Types that programs only receive from the library: our type must be assignable to KafkaJS's. */
interface Given {
  GroupDescription: [ours.GroupDescription, theirs.GroupDescription]
  GroupDescriptions: [ours.GroupDescriptions, theirs.GroupDescriptions]
  Admin: [ours.Admin, theirs.Admin]
  Consumer: [ours.Consumer, theirs.Consumer]
  Producer: [ours.Producer, theirs.Producer]
  Kafka: [ours.Kafka, theirs.Kafka]
  Cluster: [ours.Cluster, theirs.Cluster]
}

interface Both {
  Acl: [theirs.Acl, ours.Acl]
  AclEntry: [theirs.AclEntry, ours.AclEntry]
  AclFilter: [theirs.AclFilter, ours.AclFilter]
  AclOperationTypes: [theirs.AclOperationTypes, ours.AclOperationTypes]
  AclPermissionTypes: [theirs.AclPermissionTypes, ours.AclPermissionTypes]
  AclResource: [theirs.AclResource, ours.AclResource]
  AclResourceTypes: [theirs.AclResourceTypes, ours.AclResourceTypes]
  AdminConfig: [theirs.AdminConfig, ours.AdminConfig]
  AdminEvents: [theirs.AdminEvents, ours.AdminEvents]
  Assigner: [theirs.Assigner, ours.Assigner]
  Assignment: [theirs.Assignment, ours.Assignment]
  AuthenticationProviderArgs: [theirs.AuthenticationProviderArgs, ours.AuthenticationProviderArgs]
  Authenticator: [theirs.Authenticator, ours.Authenticator]
  Batch: [theirs.Batch, ours.Batch]
  BrokerMetadata: [theirs.BrokerMetadata, ours.BrokerMetadata]
  BrokersFunction: [theirs.BrokersFunction, ours.BrokersFunction]
  CompressionTypes: [theirs.CompressionTypes, ours.CompressionTypes]
  ConfigEntries: [theirs.ConfigEntries, ours.ConfigEntries]
  ConfigResourceTypes: [theirs.ConfigResourceTypes, ours.ConfigResourceTypes]
  ConfigSource: [theirs.ConfigSource, ours.ConfigSource]
  ConfigSynonyms: [theirs.ConfigSynonyms, ours.ConfigSynonyms]
  ConnectEvent: [theirs.ConnectEvent, ours.ConnectEvent]
  ConsumerCommitOffsetsEvent: [theirs.ConsumerCommitOffsetsEvent, ours.ConsumerCommitOffsetsEvent]
  ConsumerCrashEvent: [theirs.ConsumerCrashEvent, ours.ConsumerCrashEvent]
  ConsumerEachBatchPayload: [theirs.ConsumerEachBatchPayload, ours.ConsumerEachBatchPayload]
  ConsumerEachMessagePayload: [theirs.ConsumerEachMessagePayload, ours.ConsumerEachMessagePayload]
  ConsumerEndBatchProcessEvent: [
    theirs.ConsumerEndBatchProcessEvent,
    ours.ConsumerEndBatchProcessEvent,
  ]
  ConsumerEvents: [theirs.ConsumerEvents, ours.ConsumerEvents]
  ConsumerFetchEvent: [theirs.ConsumerFetchEvent, ours.ConsumerFetchEvent]
  ConsumerFetchStartEvent: [theirs.ConsumerFetchStartEvent, ours.ConsumerFetchStartEvent]
  ConsumerGroupJoinEvent: [theirs.ConsumerGroupJoinEvent, ours.ConsumerGroupJoinEvent]
  ConsumerGroupState: [theirs.ConsumerGroupState, ours.ConsumerGroupState]
  ConsumerHeartbeatEvent: [theirs.ConsumerHeartbeatEvent, ours.ConsumerHeartbeatEvent]
  ConsumerRebalancingEvent: [theirs.ConsumerRebalancingEvent, ours.ConsumerRebalancingEvent]
  ConsumerReceivedUnsubcribedTopicsEvent: [
    theirs.ConsumerReceivedUnsubcribedTopicsEvent,
    ours.ConsumerReceivedUnsubcribedTopicsEvent,
  ]
  ConsumerRunConfig: [theirs.ConsumerRunConfig, ours.ConsumerRunConfig]
  ConsumerStartBatchProcessEvent: [
    theirs.ConsumerStartBatchProcessEvent,
    ours.ConsumerStartBatchProcessEvent,
  ]
  ConsumerSubscribeTopic: [theirs.ConsumerSubscribeTopic, ours.ConsumerSubscribeTopic]
  ConsumerSubscribeTopics: [theirs.ConsumerSubscribeTopics, ours.ConsumerSubscribeTopics]
  DefaultPartitioner: [theirs.DefaultPartitioner, ours.DefaultPartitioner]
  DeleteAclFilterResponses: [theirs.DeleteAclFilterResponses, ours.DeleteAclFilterResponses]
  DeleteAclResponse: [theirs.DeleteAclResponse, ours.DeleteAclResponse]
  DeleteGroupsResult: [theirs.DeleteGroupsResult, ours.DeleteGroupsResult]
  DescribeAclResource: [theirs.DescribeAclResource, ours.DescribeAclResource]
  DescribeAclResponse: [theirs.DescribeAclResponse, ours.DescribeAclResponse]
  DescribeConfigResponse: [theirs.DescribeConfigResponse, ours.DescribeConfigResponse]
  DisconnectEvent: [theirs.DisconnectEvent, ours.DisconnectEvent]
  EachBatchHandler: [theirs.EachBatchHandler, ours.EachBatchHandler]
  EachBatchPayload: [theirs.EachBatchPayload, ours.EachBatchPayload]
  EachMessageHandler: [theirs.EachMessageHandler, ours.EachMessageHandler]
  EachMessagePayload: [theirs.EachMessagePayload, ours.EachMessagePayload]
  FetchOffsetsPartition: [theirs.FetchOffsetsPartition, ours.FetchOffsetsPartition]
  GroupMember: [theirs.GroupMember, ours.GroupMember]
  GroupMemberAssignment: [theirs.GroupMemberAssignment, ours.GroupMemberAssignment]
  GroupOverview: [theirs.GroupOverview, ours.GroupOverview]
  GroupState: [theirs.GroupState, ours.GroupState]
  ICustomPartitioner: [theirs.ICustomPartitioner, ours.ICustomPartitioner]
  IHeaders: [theirs.IHeaders, ours.IHeaders]
  IMemberAssignment: [theirs.IMemberAssignment, ours.IMemberAssignment]
  IResourceConfig: [theirs.IResourceConfig, ours.IResourceConfig]
  IResourceConfigEntry: [theirs.IResourceConfigEntry, ours.IResourceConfigEntry]
  ISocketFactory: [theirs.ISocketFactory, ours.ISocketFactory]
  ISocketFactoryArgs: [theirs.ISocketFactoryArgs, ours.ISocketFactoryArgs]
  ITopicConfig: [theirs.ITopicConfig, ours.ITopicConfig]
  ITopicMetadata: [theirs.ITopicMetadata, ours.ITopicMetadata]
  ITopicPartitionConfig: [theirs.ITopicPartitionConfig, ours.ITopicPartitionConfig]
  KafkaMessage: [theirs.KafkaMessage, ours.KafkaMessage]
  LegacyPartitioner: [theirs.LegacyPartitioner, ours.LegacyPartitioner]
  ListPartitionReassignmentsResponse: [
    theirs.ListPartitionReassignmentsResponse,
    ours.ListPartitionReassignmentsResponse,
  ]
  LogEntry: [theirs.LogEntry, ours.LogEntry]
  Logger: [theirs.Logger, ours.Logger]
  LoggerEntryContent: [theirs.LoggerEntryContent, ours.LoggerEntryContent]
  MatchingAcl: [theirs.MatchingAcl, ours.MatchingAcl]
  Mechanism: [theirs.Mechanism, ours.Mechanism]
  MemberAssignment: [theirs.MemberAssignment, ours.MemberAssignment]
  MemberDescription: [theirs.MemberDescription, ours.MemberDescription]
  MemberMetadata: [theirs.MemberMetadata, ours.MemberMetadata]
  Message: [theirs.Message, ours.Message]
  OauthbearerProviderResponse: [
    theirs.OauthbearerProviderResponse,
    ours.OauthbearerProviderResponse,
  ]
  Offsets: [theirs.Offsets, ours.Offsets]
  OffsetsByTopicPartition: [theirs.OffsetsByTopicPartition, ours.OffsetsByTopicPartition]
  OngoingPartitionReassignment: [
    theirs.OngoingPartitionReassignment,
    ours.OngoingPartitionReassignment,
  ]
  OngoingTopicReassignment: [theirs.OngoingTopicReassignment, ours.OngoingTopicReassignment]
  PartitionMetadata: [theirs.PartitionMetadata, ours.PartitionMetadata]
  PartitionOffset: [theirs.PartitionOffset, ours.PartitionOffset]
  PartitionReassignment: [theirs.PartitionReassignment, ours.PartitionReassignment]
  PartitionerArgs: [theirs.PartitionerArgs, ours.PartitionerArgs]
  ProducerBatch: [theirs.ProducerBatch, ours.ProducerBatch]
  ProducerConfig: [theirs.ProducerConfig, ours.ProducerConfig]
  ProducerEvents: [theirs.ProducerEvents, ours.ProducerEvents]
  ProducerRecord: [theirs.ProducerRecord, ours.ProducerRecord]
  RecordMetadata: [theirs.RecordMetadata, ours.RecordMetadata]
  ReplicaAssignment: [theirs.ReplicaAssignment, ours.ReplicaAssignment]
  RequestEvent: [theirs.RequestEvent, ours.RequestEvent]
  RequestQueueSizeEvent: [theirs.RequestQueueSizeEvent, ours.RequestQueueSizeEvent]
  RequestTimeoutEvent: [theirs.RequestTimeoutEvent, ours.RequestTimeoutEvent]
  ResourceConfigQuery: [theirs.ResourceConfigQuery, ours.ResourceConfigQuery]
  ResourcePatternTypes: [theirs.ResourcePatternTypes, ours.ResourcePatternTypes]
  RetryOptions: [theirs.RetryOptions, ours.RetryOptions]
  SASLMechanism: [theirs.SASLMechanism, ours.SASLMechanism]
  SASLOptions: [theirs.SASLOptions, ours.SASLOptions]
  SeekEntry: [theirs.SeekEntry, ours.SeekEntry]
  TopicMessages: [theirs.TopicMessages, ours.TopicMessages]
  TopicOffsets: [theirs.TopicOffsets, ours.TopicOffsets]
  TopicPartition: [theirs.TopicPartition, ours.TopicPartition]
  TopicPartitionOffset: [theirs.TopicPartitionOffset, ours.TopicPartitionOffset]
  TopicPartitionOffsetAndMetadata: [
    theirs.TopicPartitionOffsetAndMetadata,
    ours.TopicPartitionOffsetAndMetadata,
  ]
  TopicPartitions: [theirs.TopicPartitions, ours.TopicPartitions]
  Transaction: [theirs.Transaction, ours.Transaction]
  logCreator: [theirs.logCreator, ours.logCreator]
  logLevel: [theirs.logLevel, ours.logLevel]
}

/** The names of the pairs whose first type is not assignable to the second. */
type Unfit<Pairs> = {
  [N in keyof Pairs]: Pairs[N] extends [infer A, infer B] ? ([A] extends [B] ? never : N) : never
}[keyof Pairs]

type Turned<Pairs> = { [N in keyof Pairs]: Pairs[N] extends [infer A, infer B] ? [B, A] : never }

type AllUnfit = Unfit<Taken> | Unfit<Given> | Unfit<Both> | Unfit<Turned<Both>>

/** A compile error here names the types that differ. */
const unfit: [AllUnfit] extends [never] ? 'none' : AllUnfit = 'none'

test('every KafkaJS export exists with the same name and a compatible type', () => {
  expect(unfit).toBe('none')
  expect(Object.keys(ours)).toEqual(expect.arrayContaining(Object.keys(kafkajs)))
  expect(library.Kafka).toBe(ours.Kafka)
})
