// Reads the state of a queue for tools that display many queues. It uses the caller's connections
// instead of opening its own, has no producer, and changes nothing.

import { queueTopicConfigs } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { schedulersOf } from './adding/schedulers.ts'
import { TopicInspector } from './apache-kafka/topic-inspector.ts'
import {
  exists,
  findQueue,
  notFound,
  type QueueContext,
  readableConfigs,
  readSettings,
  type TopicRole,
  type TopicStates,
  topicStates,
} from './cluster/stored-queue.ts'
import { checkQueueName } from './common/topics.ts'
import { summarize } from './finding/job-reader.ts'
import { isMigrated, notMigrated, wasShareGroup } from './setup/migration/migration.ts'
import { describeSettings } from './setup/overrides.ts'
import { isJobStore, leadersOf, summariesOf } from './setup/upkeep.ts'
import type { QueueSummary } from './types/lookup-types.ts'
import type { SettingInfo } from './types/setting-types.ts'
import type { JobScheduler, QueueSettings } from './types/types.ts'

export class QueueInspector {
  readonly name: string
  /** The main topic, and the id of the group. */
  readonly topic: string
  readonly core: ClientCore
  /** Set on Apache Kafka, where a queue has no job store. */
  readonly onKafka: TopicInspector | undefined
  readonly #context: QueueContext
  readonly #states: TopicStates
  readonly #wasShareGroup: boolean

  /**
   * Rejects with UNKNOWN_TOPIC_OR_PARTITION if there is no such queue, and with
   * ERR_UNSUPPORTED_VERSION if it has to be migrated first.
   */
  static async open(core: ClientCore, name: string): Promise<QueueInspector> {
    checkQueueName(name)
    const address = await findQueue(core, name)
    const states = await topicStates(address)
    if (states.normal === 'missing' || states.events === 'missing') throw notFound(name)
    if (states.normal === 'denied') {
      const message = `cannot describe queue ${name}: not authorized to describe the topic ${name}`
      throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic: name })
    }
    const context = { ...address, openCore: () => core }
    // The config comes first, because it can be read while the partitions have no leader.
    const topic = { type: 'topic', name: address.topics.normal } as const
    const [configs] = context.isKlamm ? await readableConfigs(core, [topic]) : []
    const isStore = configs
      ? configs.get(queueTopicConfigs.store)?.value === 'true'
      : await isJobStore(context)
    if (context.isKlamm && !isStore) throw notMigrated(name)
    return new QueueInspector(context, states, wasShareGroup(configs))
  }

  private constructor(context: QueueContext, states: TopicStates, wasShareGroup: boolean) {
    this.name = context.name
    this.topic = context.topics.normal
    this.core = context.core
    this.onKafka = context.isKlamm ? undefined : new TopicInspector(context)
    this.#wasShareGroup = wasShareGroup
    this.#context = context
    this.#states = states
  }

  /**
   * Returns the names of the queue's topics with these roles, omitting topics that do not exist.
   */
  topics(...roles: readonly TopicRole[]): string[] {
    return roles.filter(role => exists(this.#states[role])).map(role => this.#context.topics[role])
  }

  async summary(): Promise<QueueSummary> {
    using leaders = await leadersOf(this.#context)
    return await summarize({ leaders, context: this.#context })
  }

  /** Whether the dead letters and results from before the queue's migration may be missing. */
  async isMigrating(): Promise<boolean> {
    if (!this.#wasShareGroup) return false
    using leaders = await leadersOf(this.#context)
    return (await isMigrated(leaders)) === false
  }

  /** The messages of a job store that have not reached other queues and partitions yet. */
  async undelivered(): Promise<number> {
    return (await summariesOf(this.#context)).reduce((sum, { outbox }) => sum + outbox, 0)
  }

  /** Includes the declared ones that an operator has removed. */
  async schedulers(limit: number): Promise<JobScheduler[]> {
    if (!this.#context.isKlamm) return []
    using leaders = await leadersOf(this.#context)
    return await schedulersOf({ leaders, context: this.#context }, limit, true)
  }

  describeSettings(): Promise<SettingInfo[]> {
    return describeSettings(this.#context)
  }

  settings(): Promise<QueueSettings> {
    return readSettings(this.#context)
  }
}
