// The public admin client. Each method delegates to the module for its area, such as topics, groups
// or ACLs.

import { once } from '@klamm/base/env'
import type { Call } from '@klamm/base/options'
import type { ClientCore } from '../core.ts'
import { checkOptions, refusal } from '../option-checks.ts'
import * as acls from './acls.ts'
import { type BackupDescription, backUpNow, describeBackup } from './backup.ts'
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
import type { GroupDescription } from './group-description.ts'
import * as groupOffsets from './group-offsets.ts'
import {
  deleteGroups,
  describeGroups,
  type GroupOverview,
  type ListGroupsOptions,
  listGroups,
  listGroupsByBroker,
} from './groups.ts'
import * as hanging from './hanging-transactions.ts'
import type { TopicPartition } from './leaders.ts'
import * as logDirs from './log-dirs.ts'
import {
  type MemberToRemove,
  type RemoveMembersRequest,
  removeMembers,
  removeShareMember,
} from './members.ts'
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
import {
  type DescribeRecoveryOptions,
  describeRecovery,
  type RecoverQuorumOptions,
  type RecoveryPlan,
  recoverQuorum,
} from './recovery.ts'
import type { AdminCallOptions, ManyOptions, Results } from './retry-loop.ts'
import * as scramUsers from './scram-users.ts'
import { describeShareGroups, type ShareGroupDescription } from './share-groups.ts'
import * as shareOffsets from './share-offsets.ts'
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
import * as transactions from './transactions.ts'
import { addVoter, type QuorumVoter, removeVoter } from './voters.ts'

type Work<A extends unknown[], R> = (core: ClientCore, ...args: A) => Promise<R>

export interface CloseOptions {
  /** Accepted for symmetry with producers and consumers; the admin client closes immediately. */
  readonly timeoutMs?: number | undefined
}

/**
 * Manages topics, groups, configs, ACLs and the cluster. Every method accepts `signal` and
 * `timeoutMs`. Methods that operate on several items also accept `failures`. By default the method
 * rejects if any item fails, and `error.errors` lists all the failures. With `failures: 'return'`
 * it resolves with one `Outcome` per item, which holds that item's value or error.
 */
export class Admin implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #close: () => Promise<void>

  /** Does not connect until the first call. */
  constructor(core: ClientCore) {
    this.#core = core
    this.#close = once(async () => core[Symbol.asyncDispose]())
  }

  /**
   * Connects now rather than on the first call, to verify that the cluster is reachable. Retries
   * until the timeout; with `failFast` it tries each bootstrap server once.
   */
  async connect(options: AdminCallOptions & { readonly failFast?: boolean } = {}): Promise<void> {
    checkOptions('admin.connect', options)
    if (options.failFast === true) await cluster.describeClusterOnce(this.#core, options)
    else await cluster.describeCluster(this.#core, options)
  }

  /** Closes all connections immediately. Calls in progress reject with ERR_CLOSED. */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('admin.close', options)
    await this.#close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close()
  }

  // Topics

  /** Lists topic names, sorted. For clusters with very many topics, use `topics`. */
  listTopics(options?: ListTopicsOptions): Promise<string[]> {
    return this.#call('admin.listTopics', listTopics, options)
  }

  /** Iterates over all topics and their partitions in name order, fetching one page at a time. */
  topics(options?: PagesOptions): AsyncIterable<TopicDescription> {
    checkOptions('admin.topics', options)
    return { [Symbol.asyncIterator]: () => eachTopic(this.#core, options) }
  }

  /** Describes topics, with the leader and the replicas of each partition. */
  describeTopics<O extends ManyOptions = ManyOptions>(
    topics: readonly string[],
    options?: O,
  ): Promise<Results<O, string, TopicDescription>> {
    return this.#callOn('admin.describeTopics', describeTopics<O>, topics, options)
  }

  /**
   * Creates topics. Resolves once every partition has a leader, unless `waitForLeaders` is false.
   */
  createTopics<O extends ManyOptions = ManyOptions>(
    request: CreateTopicsRequest,
    options?: O,
  ): Promise<Results<O, string, CreatedTopic>> {
    return this.#call('admin.createTopics', createTopics<O>, request, options)
  }

  /** Deletes topics with their records, and resolves with their names. */
  deleteTopics<O extends ManyOptions = ManyOptions>(
    request: DeleteTopicsRequest,
    options?: O,
  ): Promise<Results<O, string, string>> {
    return this.#call('admin.deleteTopics', deleteTopics<O>, request, options)
  }

  /** Adds partitions to topics, and resolves with the names of those topics. */
  createPartitions<O extends ManyOptions = ManyOptions>(
    request: CreatePartitionsRequest,
    options?: O,
  ): Promise<Results<O, string, string>> {
    return this.#call('admin.createPartitions', createPartitions<O>, request, options)
  }

  /** Deletes the records below an offset in each of the given partitions. */
  deleteTopicRecords<O extends ManyOptions = ManyOptions>(
    request: DeleteTopicRecordsRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition & RecordsToDelete, DeletedRecords>> {
    return this.#call('admin.deleteTopicRecords', deleteTopicRecords<O>, request, options)
  }

  /** Lists the idempotent and transactional producers that each partition knows. */
  describeProducers<O extends ManyOptions = ManyOptions>(
    partitions: readonly TopicPartition[],
    options?: O,
  ): Promise<Results<O, TopicPartition, PartitionProducers>> {
    return this.#callOn('admin.describeProducers', describeProducers<O>, partitions, options)
  }

  // Topic offsets

  /** Returns the start and end offset of every partition of a topic. */
  fetchTopicOffsets(
    topic: string,
    options?: AdminCallOptions & topicOffsets.OffsetOptions,
  ): Promise<topicOffsets.PartitionOffsets[]> {
    return this.#callOn('admin.fetchTopicOffsets', topicOffsets.fetchTopicOffsets, topic, options)
  }

  /**
   * Returns, for every partition, the offset of the first record at or after `timestamp` (ms since
   * the epoch).
   */
  fetchTopicOffsetsByTimestamp(
    topic: string,
    timestamp: number,
    options?: AdminCallOptions & topicOffsets.OffsetOptions,
  ): Promise<topicOffsets.PartitionOffsetAtTime[]> {
    return (
      refusal('admin.fetchTopicOffsetsByTimestamp', options) ??
      topicOffsets.fetchTopicOffsetsByTimestamp(this.#core, topic, timestamp, options)
    )
  }

  /** Looks up one offset for each query: the earliest, the latest, or the offset at a timestamp. */
  listOffsets<O extends ManyOptions & topicOffsets.OffsetOptions = ManyOptions>(
    queries: readonly topicOffsets.OffsetQuery[],
    options?: O,
  ): Promise<Results<O, topicOffsets.OffsetQuery, topicOffsets.FoundOffset>> {
    return this.#callOn('admin.listOffsets', topicOffsets.listOffsets<O>, queries, options)
  }

  // Groups and their offsets

  /** Lists all groups, sorted by id. Rejects if any broker fails. */
  listGroups(options?: Omit<ListGroupsOptions, 'failures'>): Promise<GroupOverview[]> {
    return this.#call('admin.listGroups', listGroups, options)
  }

  /** Lists the groups that each broker coordinates, ordered by broker id. */
  listGroupsByBroker<O extends ListGroupsOptions = ListGroupsOptions>(
    options?: O,
  ): Promise<Results<O, number, readonly GroupOverview[]>> {
    return this.#call('admin.listGroupsByBroker', listGroupsByBroker<O>, options)
  }

  /** Describes consumer groups, with their members and assignments. */
  describeGroups<O extends ManyOptions = ManyOptions>(
    groupIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, GroupDescription>> {
    return this.#callOn('admin.describeGroups', describeGroups<O>, groupIds, options)
  }

  /** Removes members, typically static ones, from a group before their session times out. */
  removeMembers<O extends ManyOptions = ManyOptions>(
    request: RemoveMembersRequest,
    options?: O,
  ): Promise<Results<O, MemberToRemove, MemberToRemove>> {
    return this.#call('admin.removeMembers', removeMembers<O>, request, options)
  }

  /** @private For fault injection. */
  removeShareMember(groupId: string, memberId: string): Promise<void> {
    return removeShareMember(this.#core, groupId, memberId)
  }

  /** Deletes groups. A group must have no members. */
  deleteGroups<O extends ManyOptions = ManyOptions>(
    groupIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, string>> {
    return this.#callOn('admin.deleteGroups', deleteGroups<O>, groupIds, options)
  }

  /** Returns a group's committed offsets. Each is the offset of the next record to read. */
  fetchOffsets(
    query: groupOffsets.FetchOffsetsQuery,
    options?: AdminCallOptions,
  ): Promise<groupOffsets.GroupTopicOffsets[]> {
    return this.#call('admin.fetchOffsets', groupOffsets.fetchOffsets, query, options)
  }

  /** Sets a group's committed offsets. The group must have no members. */
  setOffsets<O extends ManyOptions = ManyOptions>(
    request: groupOffsets.SetOffsetsRequest,
    options?: O,
  ): Promise<Results<O, groupOffsets.OffsetToSet, groupOffsets.OffsetToSet>> {
    return this.#call('admin.setOffsets', groupOffsets.setOffsets<O>, request, options)
  }

  /**
   * Resets a group's offsets to the earliest, the latest or a timestamp, and resolves with the new
   * offsets. The group must have no members.
   */
  resetOffsets(
    request: groupOffsets.ResetOffsetsRequest,
    options?: AdminCallOptions,
  ): Promise<groupOffsets.OffsetToSet[]> {
    return this.#call('admin.resetOffsets', groupOffsets.resetOffsets, request, options)
  }

  /** Deletes a group's committed offsets. No member may be subscribed to the topics. */
  deleteOffsets<O extends ManyOptions = ManyOptions>(
    request: groupOffsets.DeleteOffsetsRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition, TopicPartition>> {
    return this.#call('admin.deleteOffsets', groupOffsets.deleteOffsets<O>, request, options)
  }

  // Share groups; `listGroups` and `deleteGroups` apply to them too

  /**
   * Describes share groups. An unknown group, or one of another type, fails with
   * GROUP_ID_NOT_FOUND.
   */
  describeShareGroups<O extends ManyOptions = ManyOptions>(
    groupIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, ShareGroupDescription>> {
    return this.#callOn('admin.describeShareGroups', describeShareGroups<O>, groupIds, options)
  }

  /** Returns a share group's start offset and lag in each partition. */
  fetchShareOffsets(
    query: shareOffsets.FetchShareOffsetsQuery,
    options?: AdminCallOptions,
  ): Promise<shareOffsets.ShareTopicOffsets[]> {
    return this.#call('admin.fetchShareOffsets', shareOffsets.fetchShareOffsets, query, options)
  }

  /**
   * Sets a share group's start offsets and clears its delivery counts. The group must have no
   * members.
   */
  setShareOffsets<O extends ManyOptions = ManyOptions>(
    request: shareOffsets.SetShareOffsetsRequest,
    options?: O,
  ): Promise<Results<O, shareOffsets.ShareOffsetToSet, shareOffsets.ShareOffsetToSet>> {
    return this.#call('admin.setShareOffsets', shareOffsets.setShareOffsets<O>, request, options)
  }

  /** Like `resetOffsets`, for the start offsets of a share group. */
  resetShareOffsets(
    request: groupOffsets.ResetOffsetsRequest,
    options?: AdminCallOptions,
  ): Promise<shareOffsets.ShareOffsetToSet[]> {
    return this.#call('admin.resetShareOffsets', shareOffsets.resetShareOffsets, request, options)
  }

  /** Deletes a share group's state in these topics. The group must have no members. */
  deleteShareOffsets<O extends ManyOptions = ManyOptions>(
    request: shareOffsets.DeleteShareOffsetsRequest,
    options?: O,
  ): Promise<Results<O, string, string>> {
    return this.#call(
      'admin.deleteShareOffsets',
      shareOffsets.deleteShareOffsets<O>,
      request,
      options,
    )
  }

  // Transactions

  /** Lists the transactional ids of all brokers, sorted. Rejects if any broker fails. */
  listTransactions(
    options?: transactions.ListTransactionsOptions,
  ): Promise<transactions.TransactionOverview[]> {
    return this.#call('admin.listTransactions', transactions.listTransactions, options)
  }

  /** Describes the latest transaction of each transactional id. */
  describeTransactions<O extends ManyOptions = ManyOptions>(
    transactionalIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, transactions.TransactionDescription>> {
    return this.#callOn(
      'admin.describeTransactions',
      transactions.describeTransactions<O>,
      transactionalIds,
      options,
    )
  }

  /** Fences the current producers of these transactional ids and aborts their open transactions. */
  fenceProducers<O extends ManyOptions = ManyOptions>(
    transactionalIds: readonly string[],
    options?: O,
  ): Promise<Results<O, string, transactions.FencedProducer>> {
    return this.#callOn(
      'admin.fenceProducers',
      transactions.fenceProducers<O>,
      transactionalIds,
      options,
    )
  }

  /** Finds transactions that are open in a partition but unknown to their coordinator. */
  findHangingTransactions(
    options?: hanging.FindHangingOptions,
  ): Promise<hanging.HangingTransaction[]> {
    return this.#call('admin.findHangingTransactions', hanging.findHangingTransactions, options)
  }

  /**
   * Aborts a hanging transaction in one partition. To abort a transaction that is not hanging, use
   * `fenceProducers`.
   */
  abortTransaction(
    transaction: hanging.TransactionToAbort,
    options?: AdminCallOptions,
  ): Promise<hanging.HangingTransaction> {
    return this.#callOn('admin.abortTransaction', hanging.abortTransaction, transaction, options)
  }

  // Configs

  /** Reads the configs of topics, brokers or groups. */
  describeConfigs<O extends ManyOptions = ManyOptions>(
    query: configs.DescribeConfigsQuery,
    options?: O,
  ): Promise<Results<O, configs.ConfigsToDescribe, configs.ResourceConfigs>> {
    return this.#call('admin.describeConfigs', configs.describeConfigs<O>, query, options)
  }

  /** Changes only the given configs (unlike KafkaJS, which resets all others). */
  alterConfigs<O extends ManyOptions = ManyOptions>(
    request: configs.AlterConfigsRequest,
    options?: O,
  ): Promise<Results<O, configs.ConfigsToAlter, configs.ConfigResource>> {
    return this.#call('admin.alterConfigs', configs.alterConfigs<O>, request, options)
  }

  /** Lists the resources that have configs. Default: resources of all types. */
  listConfigResources(
    types?: readonly configs.ConfigResourceType[],
    options?: AdminCallOptions,
  ): Promise<configs.ConfigResource[]> {
    return this.#callOn('admin.listConfigResources', configs.listConfigResources, types, options)
  }

  // Cluster

  /** Returns the cluster's id, its controller and its brokers. */
  describeCluster(options?: cluster.DescribeClusterOptions): Promise<cluster.ClusterDescription> {
    return this.#call('admin.describeCluster', cluster.describeCluster, options)
  }

  /** Describes the controller quorum: its leader, voters and observers. */
  describeQuorum(options?: AdminCallOptions): Promise<cluster.QuorumDescription> {
    return this.#call('admin.describeQuorum', cluster.describeQuorum, options)
  }

  /** Elects a leader for each partition. ELECTION_NOT_NEEDED counts as success. */
  electLeaders<O extends ManyOptions = ManyOptions>(
    request: cluster.ElectLeadersRequest,
    options?: O,
  ): Promise<Results<O, TopicPartition, TopicPartition>> {
    return this.#call('admin.electLeaders', cluster.electLeaders<O>, request, options)
  }

  /** Removes the registration of a decommissioned broker. */
  unregisterBroker(brokerId: number, options?: AdminCallOptions): Promise<void> {
    return this.#callOn('admin.unregisterBroker', cluster.unregisterBroker, brokerId, options)
  }

  /** Adds a voter to the controller quorum. Klamm adds missing voters itself; Kafka does not. */
  addVoter(voter: QuorumVoter, options?: AdminCallOptions): Promise<void> {
    return this.#callOn('admin.addVoter', addVoter, voter, options)
  }

  /** Removes a voter from the controller quorum. */
  removeVoter(voter: QuorumVoter, options?: AdminCallOptions): Promise<void> {
    return this.#callOn('admin.removeVoter', removeVoter, voter, options)
  }

  /** Starts or cancels reassignments. Resolves when they have started, not when they complete. */
  alterPartitionReassignments<O extends ManyOptions = ManyOptions>(
    partitions: readonly ReassignmentToMake[],
    options?: O,
  ): Promise<Results<O, ReassignmentToMake, TopicPartition>> {
    return this.#callOn(
      'admin.alterPartitionReassignments',
      alterPartitionReassignments<O>,
      partitions,
      options,
    )
  }

  /** Lists reassignments in progress, for the given partitions or for all. */
  listPartitionReassignments(
    partitions?: readonly TopicPartition[],
    options?: AdminCallOptions,
  ): Promise<OngoingReassignment[]> {
    return this.#callOn(
      'admin.listPartitionReassignments',
      listPartitionReassignments,
      partitions,
      options,
    )
  }

  /** Describes the brokers' log directories and the size of each replica in them. */
  describeLogDirs<O extends ManyOptions = ManyOptions>(
    query?: logDirs.DescribeLogDirsQuery,
    options?: O,
  ): Promise<Results<O, number, logDirs.BrokerLogDirs>> {
    return this.#call('admin.describeLogDirs', logDirs.describeLogDirs<O>, query, options)
  }

  /** Starts moving replicas between log directories; `describeLogDirs` shows the progress. */
  alterReplicaLogDirs<O extends ManyOptions = ManyOptions>(
    replicas: readonly logDirs.ReplicaToMove[],
    options?: O,
  ): Promise<Results<O, logDirs.ReplicaToMove, logDirs.ReplicaToMove>> {
    return this.#callOn(
      'admin.alterReplicaLogDirs',
      logDirs.alterReplicaLogDirs<O>,
      replicas,
      options,
    )
  }

  /** Returns the cluster's features and their levels, sorted by name. */
  describeFeatures(options?: AdminCallOptions): Promise<features.FeatureDescription[]> {
    return this.#call('admin.describeFeatures', features.describeFeatures, options)
  }

  /** Raises or lowers the finalized levels of features. */
  updateFeatures<O extends ManyOptions = ManyOptions>(
    request: features.UpdateFeaturesRequest,
    options?: O,
  ): Promise<Results<O, features.FeatureUpdate, features.FeatureUpdate>> {
    return this.#call('admin.updateFeatures', features.updateFeatures<O>, request, options)
  }

  // Backup

  /** Returns the state of the backup. Undefined if there is none, as on Apache Kafka. */
  describeBackup(options?: AdminCallOptions): Promise<BackupDescription | undefined> {
    return this.#call('admin.describeBackup', describeBackup, options)
  }

  /**
   * Resolves once the newest restore point has everything that was committed before the call.
   * Rejects with KAFKA_STORAGE_ERROR and the reason if no point can be made, and with
   * INVALID_CONFIG if the cluster has no backup.
   */
  backUpNow(options?: AdminCallOptions): Promise<BackupDescription> {
    return this.#call('admin.backUpNow', backUpNow, options)
  }

  // Recovery from a lost quorum

  /**
   * Reports what `recoverQuorum` would keep and give up, and changes nothing. Rejects with
   * INVALID_REQUEST if the cluster has a quorum. Klamm only; needs Alter on the cluster.
   */
  describeRecovery(options?: DescribeRecoveryOptions): Promise<RecoveryPlan> {
    return this.#call('admin.describeRecovery', describeRecovery, options)
  }

  /**
   * Makes one running broker the only voter of a cluster that has lost its quorum, and gives up all
   * other brokers. This cannot be undone, so leave the decision to a person. Resolves with the plan
   * once that broker serves. Rejects like `describeRecovery`, also if the confirmed plan is
   * outdated.
   */
  recoverQuorum(options: RecoverQuorumOptions): Promise<RecoveryPlan> {
    return this.#call('admin.recoverQuorum', recoverQuorum, options)
  }

  // ACLs, quotas and SCRAM users

  /** Lists the ACLs that match the filter. */
  describeAcls(
    filter?: acls.AclFilter,
    options?: AdminCallOptions,
  ): Promise<acls.AclDescription[]> {
    return this.#call('admin.describeAcls', acls.describeAcls, filter, options)
  }

  /** Creates ACLs, and resolves with them. */
  createAcls<O extends ManyOptions = ManyOptions>(
    given: readonly acls.Acl[],
    options?: O,
  ): Promise<Results<O, acls.Acl, acls.Acl>> {
    return this.#call('admin.createAcls', acls.createAcls<O>, given, options)
  }

  /** Deletes the ACLs that match the filters, and resolves with those that each filter deleted. */
  deleteAcls<O extends ManyOptions = ManyOptions>(
    filters: readonly acls.AclFilter[],
    options?: O,
  ): Promise<Results<O, acls.AclFilter, readonly acls.AclDescription[]>> {
    return this.#call('admin.deleteAcls', acls.deleteAcls<O>, filters, options)
  }

  /**
   * Returns the quotas whose entity has exactly the types that the filter names, for example `{
   * user: 'any' }`. Without a filter, returns all quotas.
   */
  describeQuotas(
    filter?: Parameters<typeof quotas.describeQuotas>[1],
    options?: AdminCallOptions,
  ): Promise<quotas.ClientQuota[]> {
    return this.#call('admin.describeQuotas', quotas.describeQuotas, filter, options)
  }

  /** Sets or removes client quotas. */
  alterQuotas<O extends ManyOptions = ManyOptions>(
    request: quotas.AlterQuotasRequest,
    options?: O,
  ): Promise<Results<O, quotas.QuotaToAlter, quotas.QuotaToAlter>> {
    return this.#call('admin.alterQuotas', quotas.alterQuotas<O>, request, options)
  }

  /** Describes the SCRAM credentials of the given users. Default: all users. */
  describeScramUsers<O extends ManyOptions = ManyOptions>(
    users?: readonly string[],
    options?: O,
  ): Promise<Results<O, string, scramUsers.ScramUser>> {
    return this.#callOn(
      'admin.describeScramUsers',
      scramUsers.describeScramUsers<O>,
      users,
      options,
    )
  }

  /** Sets or deletes SCRAM passwords, and resolves with the names of their users. */
  alterScramUsers<O extends ManyOptions = ManyOptions>(
    passwords: readonly scramUsers.ScramPassword[],
    options?: O,
  ): Promise<Results<O, string, string>> {
    return this.#call('admin.alterScramUsers', scramUsers.alterScramUsers<O>, passwords, options)
  }

  /** Calls `work`, unless one of its arguments has an unknown option. */
  #call<A extends [unknown?, unknown?], R>(call: Call, work: Work<A, R>, ...args: A): Promise<R> {
    return refusal(call, args[0], args[1]) ?? work(this.#core, ...args)
  }

  /** Like `#call`, where only the second argument has options. */
  #callOn<A extends [unknown?, unknown?], R>(call: Call, work: Work<A, R>, ...args: A): Promise<R> {
    return refusal(call, args[1]) ?? work(this.#core, ...args)
  }
}
