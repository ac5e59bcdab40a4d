// The admin client: what can be asked and changed of a cluster. Each method is a line; what it does
// is in the file of its area.

import { once } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import * as acls from './acls.ts'
import type { AdminCallOptions, ManyOptions, Results } from './call.ts'
import * as cluster from './cluster.ts'
import * as configs from './configs.ts'
import {
  describeTopics,
  eachTopic,
  type ListTopicsOptions,
  listTopics,
  type PagesOptions,
  type TopicDescription,
} from './describe-topics.ts'
import * as features from './features.ts'
import * as groupOffsets from './group-offsets.ts'
import {
  deleteGroups,
  describeGroups,
  type GroupDescription,
  type GroupOverview,
  type ListGroupsOptions,
  listGroups,
  listGroupsByBroker,
} from './groups.ts'
import type { TopicPartition } from './leaders.ts'
import * as logDirs from './log-dirs.ts'
import { type MemberToRemove, type RemoveMembersRequest, removeMembers } from './members.ts'
import * as quotas from './quotas.ts'
import {
  alterPartitionReassignments,
  listPartitionReassignments,
  type OngoingReassignment,
  type ReassignmentToMake,
} from './reassignments.ts'
import {
  type DeletedRecords,
  type DeleteTopicRecordsRequest,
  deleteTopicRecords,
  describeProducers,
  type PartitionProducers,
  type RecordsToDelete,
} from './records.ts'
import * as scramUsers from './scram-users.ts'
import * as topicOffsets from './topic-offsets.ts'
import {
  type CreatedTopic,
  type CreatePartitionsRequest,
  type CreateTopicsRequest,
  createPartitions,
  createTopics,
  type DeleteTopicsRequest,
  deleteTopics,
} from './topics.ts'
import { addVoter, type QuorumVoter, removeVoter } from './voters.ts'

export interface CloseOptions {
  /** Taken for the same shape everywhere: an admin client has nothing to wait for. */
  readonly timeoutMs?: number | undefined
}

/**
 * Everything takes `signal` and `timeoutMs`. Calls that do many things take `failures` as well: by
 * default one failure rejects the call (`errors` of the error has them all), with `return` each
 * thing has an outcome of its own.
 */
export class Admin implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #close: () => Promise<void>

  /** Connects to nothing before the first call. */
  constructor(core: ClientCore) {
    this.#core = core
    this.#close = once(async () => core[Symbol.asyncDispose]())
  }

  /**
   * Connects now rather than with the first call, to find out whether it can be done. Retries until
   * the timeout; with `failFast` it tries each bootstrap server once.
   */
  async connect(options: AdminCallOptions & { readonly failFast?: boolean } = {}): Promise<void> {
    if (options.failFast === true) await cluster.describeClusterOnce(this.#core, options)
    else await this.describeCluster(options)
  }

  /** Ends what is under way with ERR_CLOSED. Waits for no broker. */
  async close(_options: CloseOptions = {}): Promise<void> {
    await this.#close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close()
  }

  // Topics

  /** Names, sorted. For clusters with very many topics see `topics`. */
  listTopics(options?: ListTopicsOptions): Promise<string[]> {
    return listTopics(this.#core, options)
  }

  /** Every topic with its partitions, by name, asked for page by page. */
  topics(options?: PagesOptions): AsyncIterable<TopicDescription> {
    return { [Symbol.asyncIterator]: () => eachTopic(this.#core, options) }
  }

  describeTopics<O extends ManyOptions = ManyOptions>(
    topics: readonly string[],
    options?: O,
  ): Promise<Results<O, string, TopicDescription>> {
    return describeTopics(this.#core, topics, options)
  }

  /** Resolves when every partition has a leader, unless told not to wait. */
  createTopics<O extends ManyOptions = ManyOptions>(
    request: CreateTopicsRequest,
    options?: O,
  ): Promise<Results<O, string, CreatedTopic>> {
    return createTopics(this.#core, request, options)
  }

  deleteTopics<O extends ManyOptions = ManyOptions>(
    request: DeleteTopicsRequest,
    options?: O,
  ): Promise<Results<O, string, string>> {
    return deleteTopics(this.#core, request, options)
  }

  createPartitions<O extends ManyOptions = ManyOptions>(
    request: CreatePartitionsRequest,
    options?: O,
  ): Promise<Results<O, string, string>> {
    return createPartitions(this.#core, request, options)
  }

  deleteTopicRecords<O extends ManyOptions = ManyOptions>(
    request: DeleteTopicRecordsRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition & RecordsToDelete, DeletedRecords>> {
    return deleteTopicRecords(this.#core, request, options)
  }

  describeProducers<O extends ManyOptions = ManyOptions>(
    partitions: readonly TopicPartition[],
    options?: O,
  ): Promise<Results<O, TopicPartition, PartitionProducers>> {
    return describeProducers(this.#core, partitions, options)
  }

  // Offsets of topics

  /** Begin and end of every partition. */
  fetchTopicOffsets(
    topic: string,
    options?: AdminCallOptions & topicOffsets.OffsetOptions,
  ): Promise<topicOffsets.PartitionOffsets[]> {
    return topicOffsets.fetchTopicOffsets(this.#core, topic, options)
  }

  /** Where every partition has its first record at or after a time, in ms since 1970. */
  fetchTopicOffsetsByTimestamp(
    topic: string,
    timestamp: number,
    options?: AdminCallOptions & topicOffsets.OffsetOptions,
  ): Promise<topicOffsets.PartitionOffsetAtTime[]> {
    return topicOffsets.fetchTopicOffsetsByTimestamp(this.#core, topic, timestamp, options)
  }

  /** Offsets of any partitions, each at what it is asked for. */
  listOffsets<O extends ManyOptions & topicOffsets.OffsetOptions = ManyOptions>(
    queries: readonly topicOffsets.OffsetQuery[],
    options?: O,
  ): Promise<Results<O, topicOffsets.OffsetQuery, topicOffsets.FoundOffset>> {
    return topicOffsets.listOffsets(this.#core, queries, options)
  }

  // Groups and their offsets

  listGroups(options?: Omit<ListGroupsOptions, 'failures'>): Promise<GroupOverview[]> {
    return listGroups(this.#core, options)
  }

  /** The groups that each broker coordinates, by broker id. */
  listGroupsByBroker<O extends ListGroupsOptions = ListGroupsOptions>(
    options?: O,
  ): Promise<Results<O, number, readonly GroupOverview[]>> {
    return listGroupsByBroker(this.#core, options)
  }

  describeGroups<O extends ManyOptions = ManyOptions>(
    groupIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, GroupDescription>> {
    return describeGroups(this.#core, groupIds, options)
  }

  /** Static members that will not come back, before their session ends. */
  removeMembers<O extends ManyOptions = ManyOptions>(
    request: RemoveMembersRequest,
    options?: O,
  ): Promise<Results<O, MemberToRemove, MemberToRemove>> {
    return removeMembers(this.#core, request, options)
  }

  /** Only groups without members can be deleted. */
  deleteGroups<O extends ManyOptions = ManyOptions>(
    groupIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, string>> {
    return deleteGroups(this.#core, groupIds, options)
  }

  /** What a group has committed; an offset is always the next one to read. */
  fetchOffsets(
    query: groupOffsets.FetchOffsetsQuery,
    options?: AdminCallOptions,
  ): Promise<groupOffsets.GroupTopicOffsets[]> {
    return groupOffsets.fetchOffsets(this.#core, query, options)
  }

  /** Only of groups without members. */
  setOffsets<O extends ManyOptions = ManyOptions>(
    request: groupOffsets.SetOffsetsRequest,
    options?: O,
  ): Promise<Results<O, groupOffsets.OffsetToSet, groupOffsets.OffsetToSet>> {
    return groupOffsets.setOffsets(this.#core, request, options)
  }

  /** Only of groups without members. Resolves with the new offsets. */
  resetOffsets(
    request: groupOffsets.ResetOffsetsRequest,
    options?: AdminCallOptions,
  ): Promise<groupOffsets.OffsetToSet[]> {
    return groupOffsets.resetOffsets(this.#core, request, options)
  }

  /** Only of topics that no member of the group subscribes to. */
  deleteOffsets<O extends ManyOptions = ManyOptions>(
    request: groupOffsets.DeleteOffsetsRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition, TopicPartition>> {
    return groupOffsets.deleteOffsets(this.#core, request, options)
  }

  // Configs

  describeConfigs<O extends ManyOptions = ManyOptions>(
    query: configs.DescribeConfigsQuery,
    options?: O,
  ): Promise<Results<O, configs.ConfigsToDescribe, configs.ResourceConfigs>> {
    return configs.describeConfigs(this.#core, query, options)
  }

  /** Changes what is named and nothing else (unlike KafkaJS, which took everything else away). */
  alterConfigs<O extends ManyOptions = ManyOptions>(
    request: configs.AlterConfigsRequest,
    options?: O,
  ): Promise<Results<O, configs.ConfigsToAlter, configs.ConfigResource>> {
    return configs.alterConfigs(this.#core, request, options)
  }

  listConfigResources(
    types?: readonly configs.ConfigResourceType[],
    options?: AdminCallOptions,
  ): Promise<configs.ConfigResource[]> {
    return configs.listConfigResources(this.#core, types, options)
  }

  // The cluster

  describeCluster(options?: cluster.DescribeClusterOptions): Promise<cluster.ClusterDescription> {
    return cluster.describeCluster(this.#core, options)
  }

  describeQuorum(options?: AdminCallOptions): Promise<cluster.QuorumDescription> {
    return cluster.describeQuorum(this.#core, options)
  }

  electLeaders<O extends ManyOptions = ManyOptions>(
    request: cluster.ElectLeadersRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition, TopicPartition>> {
    return cluster.electLeaders(this.#core, request, options)
  }

  unregisterBroker(brokerId: number, options?: AdminCallOptions): Promise<void> {
    return cluster.unregisterBroker(this.#core, brokerId, options)
  }

  addVoter(voter: QuorumVoter, options?: AdminCallOptions): Promise<void> {
    return addVoter(this.#core, voter, options)
  }

  removeVoter(voter: QuorumVoter, options?: AdminCallOptions): Promise<void> {
    return removeVoter(this.#core, voter, options)
  }

  alterPartitionReassignments<O extends ManyOptions = ManyOptions>(
    partitions: readonly ReassignmentToMake[],
    options?: O,
  ): Promise<Results<O, ReassignmentToMake, TopicPartition>> {
    return alterPartitionReassignments(this.#core, partitions, options)
  }

  /** Of these partitions, or of all. */
  listPartitionReassignments(
    partitions?: readonly TopicPartition[],
    options?: AdminCallOptions,
  ): Promise<OngoingReassignment[]> {
    return listPartitionReassignments(this.#core, partitions, options)
  }

  describeLogDirs<O extends ManyOptions = ManyOptions>(
    query?: logDirs.DescribeLogDirsQuery,
    options?: O,
  ): Promise<Results<O, number, logDirs.BrokerLogDirs>> {
    return logDirs.describeLogDirs(this.#core, query, options)
  }

  alterReplicaLogDirs<O extends ManyOptions = ManyOptions>(
    replicas: readonly logDirs.ReplicaToMove[],
    options?: O,
  ): Promise<Results<O, logDirs.ReplicaToMove, logDirs.ReplicaToMove>> {
    return logDirs.alterReplicaLogDirs(this.#core, replicas, options)
  }

  describeFeatures(options?: AdminCallOptions): Promise<features.FeatureDescription[]> {
    return features.describeFeatures(this.#core, options)
  }

  updateFeatures<O extends ManyOptions = ManyOptions>(
    request: features.UpdateFeaturesRequest,
    options?: O,
  ): Promise<Results<O, features.FeatureUpdate, features.FeatureUpdate>> {
    return features.updateFeatures(this.#core, request, options)
  }

  // Who may do what, and how much

  describeAcls(
    filter?: acls.AclFilter,
    options?: AdminCallOptions,
  ): Promise<acls.AclDescription[]> {
    return acls.describeAcls(this.#core, filter, options)
  }

  createAcls<O extends ManyOptions = ManyOptions>(
    given: readonly acls.Acl[],
    options?: O,
  ): Promise<Results<O, acls.Acl, acls.Acl>> {
    return acls.createAcls(this.#core, given, options)
  }

  deleteAcls<O extends ManyOptions = ManyOptions>(
    filters: readonly acls.AclFilter[],
    options?: O,
  ): Promise<Results<O, acls.AclFilter, readonly acls.AclDescription[]>> {
    return acls.deleteAcls(this.#core, filters, options)
  }

  describeQuotas(
    filter?: Parameters<typeof quotas.describeQuotas>[1],
    options?: AdminCallOptions,
  ): Promise<quotas.ClientQuota[]> {
    return quotas.describeQuotas(this.#core, filter, options)
  }

  alterQuotas<O extends ManyOptions = ManyOptions>(
    request: quotas.AlterQuotasRequest,
    options?: O,
  ): Promise<Results<O, quotas.QuotaToAlter, quotas.QuotaToAlter>> {
    return quotas.alterQuotas(this.#core, request, options)
  }

  describeScramUsers<O extends ManyOptions = ManyOptions>(
    users?: readonly string[],
    options?: O,
  ): Promise<Results<O, string, scramUsers.ScramUser>> {
    return scramUsers.describeScramUsers(this.#core, users, options)
  }

  alterScramUsers<O extends ManyOptions = ManyOptions>(
    passwords: readonly scramUsers.ScramPassword[],
    options?: O,
  ): Promise<Results<O, string, string>> {
    return scramUsers.alterScramUsers(this.#core, passwords, options)
  }
}
