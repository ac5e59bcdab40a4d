// The KafkaJS consumer API, implemented on top of Klamm's own consumer. The subscription can change
// until `run` is called, so each `run` call creates a new Klamm consumer.

import { describeGroups } from '../../admin/groups.ts'
import type { ConsumerOptions } from '../../consumer/consumer-options.ts'
import type { AssignorName } from '../../consumer/group/assignors/registry.ts'
import type { PatientAssignor } from '../../consumer/group/classic/leader.ts'
import type { ClientCore } from '../../core.ts'
import { type GroupDescription, groupOf } from '../admin/groups.ts'
import { KafkaJSError, KafkaJSNonRetriableError } from '../errors.ts'
import {
  type ConsumerPayloads,
  consumerEvents,
  type InstrumentationEvent,
} from '../event-payloads.ts'
import { Events, type RemoveInstrumentationEventListener } from '../events.ts'
import type { Logger } from '../logger.ts'
import { NetworkEvents } from '../network-events.ts'
import { brokersOf, openClient, type Shared } from '../options.ts'
import { foreverMs, type RetryOptions, retried, totalBackoffMs } from '../retries.ts'
import { asKafkaJsError, translated } from '../translation.ts'
import { checkOptions } from '../unknown-options.ts'
import { assignorOf, PartitionAssigners } from './assigners.ts'
import { createCluster } from './cluster.ts'
import { fetchObserver } from './consumer-events.ts'
import type {
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './run-config.ts'
import { Session } from './session.ts'

/** Commit interval during a long batch if `autoCommitInterval` is not set, in ms. */
const commitIntervalMs = 1_000

/** Matches no topic, so that a consumer without subscriptions still joins its group. */
const noTopic = /(?!)/

const namedOffsets = new Map<string, 'beginning' | 'end'>([
  ['-1', 'end'],
  ['-2', 'beginning'],
])

interface Subscription {
  readonly topic: string | RegExp
  readonly fromBeginning: boolean | undefined
}

/** KafkaJS's consumer, as `Kafka.consumer` returns it. */
export class Consumer {
  readonly events = consumerEvents
  readonly #shared: Shared
  readonly #config: ConsumerConfig
  readonly #retry: RetryOptions
  readonly #logger: Logger
  readonly #events: Events<ConsumerPayloads>
  readonly #network: NetworkEvents<'consumer'>
  readonly #assignors: readonly (AssignorName | PatientAssignor)[]
  /** The last subscription that matches a topic takes precedence. */
  #subscriptions: Subscription[] = []
  #core: ClientCore | undefined
  #session: Session | undefined
  /**
   * The most recently stopped `Session` (the state of one `run` call), which may still be waiting
   * for its handlers to return.
   */
  #stopped: Session | undefined
  #hasRun = false

  constructor(shared: Shared, config: ConsumerConfig) {
    const { groupId, heartbeatInterval = 3_000, sessionTimeout = 30_000 } = config
    if (!groupId) throw new KafkaJSNonRetriableError('groupId must be a non-empty string')
    if (heartbeatInterval >= sessionTimeout) {
      throw new KafkaJSNonRetriableError(
        `heartbeatInterval (${heartbeatInterval}) must be less than sessionTimeout (${sessionTimeout})`,
      )
    }
    const { clock } = shared
    this.#shared = shared
    this.#config = config
    this.#retry = { ...shared.config.retry, ...config.retry }
    this.#logger = shared.logger.namespace('Consumer')
    this.#events = new Events(consumerEvents, clock, this.#logger)
    this.#network = new NetworkEvents('consumer', this.#events, shared.clock)
    const { partitionAssigners = [PartitionAssigners.roundRobin] } = config
    const cluster = createCluster(() => this.#core)
    const context = { cluster, groupId, logger: this.#logger }
    this.#assignors = partitionAssigners.map(create => assignorOf(create, context))
  }

  async connect(): Promise<void> {
    const core = await this.#open()
    await retried(core, this.#retry, () => core.metadata.refresh())
    this.#events.emit('consumer.connect', null)
  }

  async disconnect(): Promise<void> {
    await this.stop()
    const core = this.#core
    this.#core = undefined
    await core?.[Symbol.asyncDispose]()
    this.#events.emit('consumer.disconnect', null)
  }

  /**
   * Adds topics to the subscription. This is not allowed while the consumer is running. Rejects if
   * the metadata of a topic given by name cannot be loaded, for example with
   * UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist and automatic topic creation is
   * disabled.
   */
  async subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void> {
    checkOptions('subscribe()', subscription as object)
    if (this.#session !== undefined) {
      throw new KafkaJSNonRetriableError(
        'cannot subscribe while the consumer is running: stop it first',
      )
    }
    const { fromBeginning } = subscription
    const topics = 'topics' in subscription ? subscription.topics : [subscription.topic]
    if (!Array.isArray(topics)) throw new KafkaJSNonRetriableError('topics must be an array')
    for (const topic of topics) {
      if (typeof topic === 'string' ? topic !== '' : topic instanceof RegExp) continue
      throw new KafkaJSNonRetriableError(
        `topic must be a non-empty string or a RegExp, got '${topic}'`,
      )
    }
    this.#subscriptions.push(...topics.map(topic => ({ topic, fromBeginning })))
    const core = await this.#open()
    const { requestTimeout = 30_000 } = this.#shared.config
    const timeoutMs = totalBackoffMs(this.#retry) + requestTimeout
    const options = { allowAutoTopicCreation: this.#allowsAutoTopicCreation, timeoutMs }
    const named = topics.filter(topic => typeof topic === 'string')
    await translated(() => Promise.all(named.map(name => core.metadata.topic(name, options))))
  }

  /**
   * Starts consuming in the background. Resolves once joining the group has succeeded or failed.
   */
  async run(config: ConsumerRunConfig = {}): Promise<void> {
    checkOptions('run()', config)
    if (config.eachMessage === undefined && config.eachBatch === undefined) {
      throw new KafkaJSNonRetriableError('run requires an eachMessage or eachBatch handler')
    }
    if (config.eachMessage && config.eachBatch)
      this.#logger.warn('run() ignores eachBatch, because it also has eachMessage')
    // Suppose that a message handler calls `stop` and then awaits `run`. The stopped consumer stays
    // in the group until the handler returns. Meanwhile `run` waits for a new consumer to join the
    // group, and the stopped consumer blocks that rebalance. To avoid this deadlock, close the
    // stopped consumer without waiting for the handler. The caller of `stop` gets any error.
    this.#stopped?.stopWithoutCaller(foreverMs).catch(() => {})
    // Avoid any unnecessary await: applications call `seek` right after calling `run`, and `seek`
    // throws if the `Session` has not been created yet.
    const opened = this.#open()
    const core = opened instanceof Promise ? await opened : opened
    if (this.#session !== undefined) {
      this.#logger.warn('run was called while the consumer is already running')
      return
    }
    await this.#createSession(core, config).start()
  }

  /**
   * Waits for running handlers, commits offsets, and leaves the group. The consumer can be run
   * again. A handler can await `stop` or `disconnect` without causing a deadlock.
   */
  async stop(): Promise<void> {
    const session = this.#session
    if (session !== undefined) {
      this.#session = undefined
      this.#core = undefined
      this.#stopped = session
    }
    await translated(async () => this.#stopped?.stop())
  }

  async describeGroup(): Promise<GroupDescription> {
    const core = await this.#open()
    return translated(async () => {
      const { groupId } = this.#config
      const [group] = await describeGroups(core, [groupId], { failures: 'return' })
      if (group === undefined)
        throw new KafkaJSError('the coordinator returned no group description')
      return groupOf(group)
    })
  }

  async commitOffsets(offsets: TopicPartitionOffsetAndMetadata[]): Promise<void> {
    const { consumer, progress } = this.#requireSession('commitOffsets')
    const ours = offsets.map(({ topic, partition, offset, metadata }) => {
      return { topic, partition, offset: Number(offset), metadata: metadata ?? undefined }
    })
    progress.committing(ours)
    await translated(() => consumer.commit(ours))
  }

  /** Continues consuming at this offset; `-2` is the start of the log, `-1` the end. */
  seek({ topic, partition, offset }: TopicPartitionOffset): void {
    const { consumer, progress } = this.#requireSession('seek')
    const target = { topic, partition, offset: namedOffsets.get(`${offset}`) ?? Number(offset) }
    try {
      consumer.seek(target)
    } catch (error) {
      throw asKafkaJsError(error)
    }
    progress.onSeek(topic, partition)
  }

  pause(topics: { topic: string; partitions?: number[] }[]): void {
    const { consumer, progress } = this.#requireSession('pause')
    progress.pauses += 1
    consumer.pause(topics)
  }

  resume(topics: { topic: string; partitions?: number[] }[]): void {
    // The timer that ends a pause may fire after a stop or a crash.
    if (this.#hasRun && this.#session === undefined) return
    const { consumer, progress } = this.#requireSession('resume')
    progress.pauses += 1
    consumer.resume(topics)
  }

  paused(): TopicPartitions[] {
    const byTopic = Map.groupBy(this.#session?.consumer.paused() ?? [], ({ topic }) => topic)
    return [...byTopic].map(([topic, of]) => {
      return { topic, partitions: of.map(({ partition }) => partition) }
    })
  }

  /** Adds an event listener and returns a function that removes it. */
  on<E extends keyof ConsumerPayloads>(
    name: E,
    listener: (event: InstrumentationEvent<ConsumerPayloads[E]>) => void,
  ): RemoveInstrumentationEventListener<E> {
    return this.#events.on(name, listener)
  }

  logger(): Logger {
    return this.#logger
  }

  #open(): ClientCore | Promise<ClientCore> {
    if (this.#core !== undefined) return this.#core
    const brokers = brokersOf(this.#shared.config)
    return brokers instanceof Promise
      ? brokers.then(found => this.#openWith(found))
      : this.#openWith(brokers)
  }

  #openWith(brokers: readonly string[]): ClientCore {
    const { metadataMaxAge } = this.#config
    const { clock } = this.#shared
    const observer = fetchObserver(this.#network, this.#events, () => clock.wallMs())
    const close = async (timeoutMs: number): Promise<void> => {
      const session = this.#session ?? this.#stopped
      await Promise.all([session?.stopWithoutCaller(timeoutMs), this.disconnect()])
    }
    const closing = { isConsumer: true, close }
    const settings = { retry: this.#retry, metadataMaxAge, logger: this.#logger, observer, closing }
    this.#core ??= openClient(this.#shared, brokers, settings)
    return this.#core
  }

  #createSession(core: ClientCore, run: ConsumerRunConfig): Session {
    try {
      const session: Session = new Session({
        core,
        consumer: this.#consumerOptions(run),
        retry: this.#retry,
        run,
        events: this.#events,
        logger: this.#logger,
        onOver: () => {
          if (this.#session !== session) return
          this.#session = undefined
          this.#core = undefined
        },
      })
      this.#session = session
      this.#hasRun = true
      return session
    } catch (error) {
      throw asKafkaJsError(error)
    }
  }

  #consumerOptions(run: ConsumerRunConfig): ConsumerOptions & { readonly groupId: string } {
    const config = this.#config
    const topics = new Set(this.#subscriptions.map(({ topic }) => topic))
    return {
      groupId: config.groupId,
      topics: topics.size > 0 ? [...topics] : [noTopic],
      fromBeginning: topic => this.#isFromBeginning(topic),
      assignors: this.#assignors,
      sessionTimeoutMs: config.sessionTimeout ?? 30_000,
      rebalanceTimeoutMs: config.rebalanceTimeout,
      heartbeatIntervalMs: config.heartbeatInterval,
      maxBytesPerPartition: config.maxBytesPerPartition,
      minBytes: config.minBytes,
      maxBufferedBytes: config.maxBytes ?? 10 * 1024 * 1024,
      maxWaitMs: config.maxWaitTimeInMs ?? 5_000,
      isolationLevel: config.readUncommitted === true ? 'read_uncommitted' : 'read_committed',
      rackId: config.rackId,
      allowAutoTopicCreation: this.#allowsAutoTopicCreation,
      autoCommit: run.autoCommit,
      autoCommitIntervalMs: run.autoCommitInterval ?? commitIntervalMs,
    }
  }

  get #allowsAutoTopicCreation(): boolean {
    return this.#config.allowAutoTopicCreation ?? true
  }

  #isFromBeginning(topic: string): boolean | undefined {
    const matching = this.#subscriptions.findLast(({ topic: given }) => {
      return typeof given === 'string' ? given === topic : topic.search(given) >= 0
    })
    return matching?.fromBeginning
  }

  #requireSession(what: string): Session {
    if (this.#session !== undefined) return this.#session
    throw new KafkaJSNonRetriableError(`${what} requires a running consumer: call run first`)
  }
}
