// The KafkaJS admin API, implemented on top of Klamm's own admin client. It converts arguments,
// results and error classes. Each method delegates to the module for its area, such as topics,
// groups or configs.

import type { Call } from '@klamm/base/options'
import { Admin as OurAdmin } from '../../admin/admin.ts'
import type { ClientCore } from '../../core.ts'
import { ClientHolder } from '../client-holder.ts'
import { type DeleteGroupsResult, KafkaJSError } from '../errors.ts'
import { type AdminPayloads, adminEvents, type InstrumentationEvent } from '../event-payloads.ts'
import { Events, type RemoveInstrumentationEventListener } from '../events.ts'
import type { Logger } from '../logger.ts'
import { NetworkEvents } from '../network-events.ts'
import { brokersOf, openClient, type Shared } from '../options.ts'
import { type RetryOptions, retried } from '../retries.ts'
import { translated } from '../translation.ts'
import { refusal } from '../unknown-options.ts'
import * as acls from './acls.ts'
import * as configs from './configs.ts'
import * as groups from './groups.ts'
import * as partitions from './partitions.ts'
import * as topics from './topics.ts'

/** Options of `Kafka.admin`. */
export interface AdminConfig {
  retry?: RetryOptions
}

/** The underlying Klamm clients, which exist only while this admin client is connected. */
interface Connected {
  readonly core: ClientCore
  readonly admin: OurAdmin
}

/** KafkaJS's admin client, as `Kafka.admin` returns it. */
export class Admin {
  readonly events = adminEvents
  readonly #shared: Shared
  readonly #retry: RetryOptions
  readonly #logger: Logger
  readonly #events: Events<AdminPayloads>
  readonly #network: NetworkEvents<'admin'>
  readonly #clientHolder = new ClientHolder(() => this.#open())

  constructor(shared: Shared, config: AdminConfig) {
    this.#shared = shared
    this.#retry = { ...shared.config.retry, ...config.retry }
    this.#logger = shared.logger.namespace('Admin')
    this.#events = new Events(adminEvents, shared.clock, this.#logger)
    this.#network = new NetworkEvents('admin', this.#events, shared.clock)
  }

  async connect(): Promise<void> {
    await this.#clientHolder.connect()
    this.#events.emit('admin.connect', null)
  }

  async disconnect(): Promise<void> {
    await this.#clientHolder.disconnect()?.admin.close()
    this.#events.emit('admin.disconnect', null)
  }

  /** Adds an event listener and returns a function that removes it. */
  on<E extends keyof AdminPayloads>(
    name: E,
    listener: (event: InstrumentationEvent<AdminPayloads[E]>) => void,
  ): RemoveInstrumentationEventListener<E> {
    return this.#events.on(name, listener)
  }

  logger(): Logger {
    return this.#logger
  }

  // Topics

  /** Lists all topics, including internal ones. */
  listTopics(): Promise<string[]> {
    return this.#callConnected(({ admin }) => admin.listTopics({ includeInternal: true }))
  }

  /**
   * Resolves with false if some topics already exist and nothing else failed. Rejects with
   * KafkaJSAggregateError if a topic cannot be created for any other reason.
   */
  createTopics(request: topics.CreateTopicsRequest): Promise<boolean> {
    return this.#callChecked('createTopics()', request, topics.createTopics)
  }

  deleteTopics(request: topics.DeleteTopicsRequest): Promise<void> {
    return this.#callChecked('deleteTopics()', request, topics.deleteTopics)
  }

  createPartitions(request: topics.CreatePartitionsRequest): Promise<boolean> {
    return this.#callChecked('createPartitions()', request, topics.createPartitions)
  }

  fetchTopicMetadata(query?: { topics?: string[] }): Promise<{ topics: topics.ITopicMetadata[] }> {
    return this.#callChecked('fetchTopicMetadata()', query, topics.fetchTopicMetadata)
  }

  fetchTopicOffsets(topic: string): Promise<topics.TopicPartitionEnds[]> {
    return this.#callConnected(({ admin }) => topics.fetchTopicOffsets(admin, topic))
  }

  /** Returns the end offsets if `timestamp` is omitted. */
  fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<topics.SeekEntry[]> {
    return this.#callConnected(({ admin }) =>
      topics.fetchTopicOffsetsByTimestamp(admin, topic, timestamp),
    )
  }

  // Partitions

  /**
   * Deletes the records before the given offset in each partition; `-1` deletes all records.
   * Rejects with KafkaJSDeleteTopicRecordsError if that fails for any partition.
   */
  deleteTopicRecords(request: partitions.DeleteTopicRecordsRequest): Promise<void> {
    return this.#callChecked('deleteTopicRecords()', request, partitions.deleteTopicRecords)
  }

  /** Resolves once the reassignments have started. Rejects with KafkaJSAggregateError. */
  alterPartitionReassignments(request: partitions.AlterReassignmentsRequest): Promise<void> {
    return this.#callChecked(
      'alterPartitionReassignments()',
      request,
      partitions.alterPartitionReassignments,
    )
  }

  listPartitionReassignments(
    query?: partitions.ListReassignmentsQuery,
  ): Promise<partitions.ListPartitionReassignmentsResponse> {
    return this.#callChecked(
      'listPartitionReassignments()',
      query,
      partitions.listPartitionReassignments,
    )
  }

  // Groups and their offsets

  /** Returns a group's committed offsets. The offset is -1 for a partition that has none. */
  fetchOffsets(query: groups.FetchOffsetsQuery): Promise<groups.FetchedOffsets[]> {
    return this.#callChecked('fetchOffsets()', query, groups.fetchOffsets)
  }

  setOffsets(request: groups.SetOffsetsRequest): Promise<void> {
    return this.#callChecked('setOffsets()', request, groups.setOffsets)
  }

  resetOffsets(request: groups.ResetOffsetsRequest): Promise<void> {
    return this.#callChecked('resetOffsets()', request, groups.resetOffsets)
  }

  listGroups(): Promise<{ groups: groups.GroupOverview[] }> {
    return this.#callConnected(({ admin }) => groups.listGroups(admin))
  }

  describeGroups(groupIds: string[]): Promise<groups.GroupDescriptions> {
    return this.#callConnected(({ admin }) => groups.describeGroups(admin, groupIds))
  }

  /** Rejects with KafkaJSDeleteGroupsError, which lists the groups that were not deleted. */
  deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]> {
    return this.#callConnected(({ admin }) => groups.deleteGroups(admin, groupIds))
  }

  // Configs, ACLs and the cluster

  describeConfigs(query: configs.DescribeConfigsQuery): Promise<configs.DescribeConfigResponse> {
    return this.#callChecked('describeConfigs()', query, configs.describeConfigs)
  }

  /** Configs that are not listed are unchanged. */
  alterConfigs(request: configs.AlterConfigsRequest): Promise<configs.AlterConfigsResponse> {
    return this.#callChecked('alterConfigs()', request, configs.alterConfigs)
  }

  createAcls(request: { acl: acls.AclEntry[] }): Promise<boolean> {
    return (
      refusal('createAcls()', request) ??
      this.#callConnected(({ core }) => acls.createAcls(core, request))
    )
  }

  describeAcls(filter: acls.AclFilter): Promise<acls.DescribeAclResponse> {
    return (
      refusal('describeAcls()', filter) ??
      this.#callConnected(({ core }) => acls.describeAcls(core, filter))
    )
  }

  deleteAcls(request: { filters: acls.AclFilter[] }): Promise<acls.DeleteAclResponse> {
    return (
      refusal('deleteAcls()', request) ??
      this.#callConnected(({ core }) => acls.deleteAcls(core, request))
    )
  }

  async describeCluster(): Promise<{
    brokers: { nodeId: number; host: string; port: number }[]
    controller: number | null
    clusterId: string
  }> {
    const found = await this.#callConnected(({ admin }) => admin.describeCluster())
    return {
      brokers: found.brokers.map(({ brokerId, host, port }) => ({ nodeId: brokerId, host, port })),
      controller: found.controllerId ?? null,
      clusterId: found.clusterId,
    }
  }

  async #open(): Promise<Connected> {
    const core = openClient(this.#shared, await brokersOf(this.#shared.config), {
      retry: this.#retry,
      logger: this.#logger,
      observer: this.#network,
    })
    const admin = new OurAdmin(core)
    try {
      await retried(core, this.#retry, () => core.metadata.refresh())
    } catch (error) {
      await admin.close()
      throw error
    }
    return { core, admin }
  }

  /** Refuses a request with an unknown option. */
  #callChecked<R, T>(
    call: Call,
    request: R,
    work: (admin: OurAdmin, request: R) => Promise<T>,
  ): Promise<T> {
    return refusal(call, request) ?? this.#callConnected(({ admin }) => work(admin, request))
  }

  #callConnected<T>(call: (connected: Connected) => Promise<T>): Promise<T> {
    return translated(async () => {
      const { client } = this.#clientHolder
      if (client !== undefined) return call(client)
      throw new KafkaJSError('the admin is not connected')
    })
  }
}
