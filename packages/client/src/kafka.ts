// The entry point: one `Kafka` per cluster, which creates producers, consumers and admin clients.

import type { Buffer } from 'node:buffer'
import { releaseVersion } from '@klamm/base/version'
import { Admin } from './admin/admin.ts'
import type { AdminCallOptions } from './admin/retry-loop.ts'
import { type ClientOwner, ownedClient, requireOpenOwner } from './client-owner.ts'
import { Consumer, closeWithoutCaller } from './consumer/consumer.ts'
import type { ConsumerOptions } from './consumer/consumer-options.ts'
import { type ClientCore, openCore } from './core.ts'
import { loggerOf } from './default-env.ts'
import { checkOptions } from './option-checks.ts'
import { type KafkaOptions, resolveOptions } from './options.ts'
import { Pipeline, type PipelineOptions, pipelineOptionsOf } from './pipeline/pipeline.ts'
import type { RawData } from './producer/messages.ts'
import { Producer } from './producer/producer.ts'
import type { ProducerOptions } from './producer/producer-options.ts'
import { addFlow } from './queue/adding/flows.ts'
import { inMs } from './queue/common/durations.ts'
import { topicsOfClient } from './queue/definitions/events.ts'
import { timedFlow } from './queue/options/send-timeout.ts'
import { type Outbox, openOutbox } from './queue/outbox/outbox.ts'
import type { Queue } from './queue/queue.ts'
import type { HeldQueues } from './queue/queue-references.ts'
import { Queues } from './queue/queues.ts'
import { listQueues } from './queue/setup/setup.ts'
import type { OpenTopics } from './queue/topics/open-topics.ts'
import type { WithDurations } from './queue/types/duration-types.ts'
import type { AddedFlow, FlowJob } from './queue/types/flow-types.ts'
import type { CheckedFlow, FlowResults } from './queue/types/inferred-types.ts'
import type { OutboxOptions } from './queue/types/outbox-types.ts'
import type { QueueOptions, SettingOptions } from './queue/types/types.ts'
import { watchPlainTopics } from './queue-topic-warning.ts'
import { minBrokerCloseMs } from './share/core/limits.ts'
import { ShareConsumer } from './share/share-consumer.ts'
import type { ShareConsumerOptions } from './share/share-options.ts'

/** How often producers and consumers check for new partitions and topics, by default. */
const topicRefreshMs = 5_000

/** The entry point of the client: creates producers, consumers, queues and admin clients. */
export class Kafka {
  readonly #options: KafkaOptions
  readonly #owner: ClientOwner | undefined
  readonly #held: HeldQueues = new Set()
  #queuesOnceUsed: Queues | undefined

  /**
   * Does not connect. Throws ERR_INVALID_ARGUMENT if an option is invalid. When the optional
   * `owner` (such as an embedded cluster) is closed, it closes the clients that are still open;
   * after that, creating a client throws ERR_CLOSED.
   */
  constructor(options: KafkaOptions, owner?: ClientOwner) {
    checkOptions('new Kafka', options)
    resolveOptions(options)
    // Throws for an invalid logger.
    loggerOf(options)
    this.#options = options
    this.#owner = owner
  }

  /**
   * Creates a producer, which connects on the first `send`. Throws ERR_INVALID_ARGUMENT if an
   * option is invalid.
   */
  producer<K = RawData, V = RawData>(options: ProducerOptions<K, V> = {}): Producer<K, V> {
    checkOptions('kafka.producer', options)
    return this.#producerOn(this.#openCore(), options)
  }

  /**
   * Creates a consumer, which connects when it starts consuming. Throws ERR_INVALID_ARGUMENT if an
   * option is invalid.
   */
  consumer<K = Buffer, V = Buffer>(options: ConsumerOptions<K, V>): Consumer<K, V> {
    checkOptions('kafka.consumer', options)
    const core = this.#openCore()
    const consumer = new Consumer(core, options)
    this.#setTopicRefresh(core)
    const close = (timeoutMs: number) => consumer[closeWithoutCaller](timeoutMs)
    this.#owner?.adopt(ownedClient(core, { isConsumer: true, close }))
    return consumer
  }

  /**
   * Creates a member of a share group (KIP-932), which connects when it starts consuming. Throws
   * ERR_INVALID_ARGUMENT if an option is invalid.
   */
  shareConsumer<K = Buffer, V = Buffer>(options: ShareConsumerOptions<K, V>): ShareConsumer<K, V> {
    const core = this.#openCore()
    const consumer = new ShareConsumer(core, options)
    const close = (timeoutMs: number) => consumer.close({ timeoutMs })
    const closeOverrunMs = minBrokerCloseMs
    this.#owner?.adopt(ownedClient(core, { isConsumer: true, close, closeOverrunMs }))
    return consumer
  }

  /**
   * Creates an exactly-once consume-transform-produce pipeline, which connects when it runs. Throws
   * ERR_INVALID_ARGUMENT if an option is invalid.
   */
  pipeline<K = Buffer, V = Buffer, OutK = RawData, OutV = RawData>(
    options: PipelineOptions<K, V, OutK, OutV>,
  ): Pipeline<K, V, OutK, OutV> {
    checkOptions('kafka.pipeline', options)
    const core = this.#openCore()
    const { consumer, producer } = pipelineOptionsOf(options, core)
    checkOptions('kafka.producer', producer)
    const input = this.consumer(consumer)
    return new Pipeline(
      core,
      input,
      this.#producerOn(core, producer),
      producer.transactionTimeoutMs,
      consumer.handlerTimeoutMs,
    )
  }

  /**
   * Opens a job queue, and creates its topics and configs if they are missing. A setting in
   * `options` replaces the value stored in the cluster, and so applies to all processes that use
   * the queue, unless an operator has overridden it. An omitted setting
   * keeps its stored value. All queues of this object, with their workers, share their connections.
   */
  queue<
    Data = unknown,
    Result = unknown,
    ReadData = Data,
    ReadResult = Result,
    Output = unknown,
    State = unknown,
    ReadState = State,
    Form extends string = 'text',
  >(
    name: string,
    options: Omit<
      QueueOptions<Data, Result, ReadData, ReadResult, Output, State, ReadState>,
      keyof SettingOptions
    > &
      WithDurations<SettingOptions, Form> = {},
  ): Promise<Queue<Data, Result, ReadData, ReadResult, Output, State, ReadState>> {
    // Only the serdes tell the values that are written from those that are read.
    return this.#queues.open(name, options as QueueOptions, this.#held) as Promise<never>
  }

  /**
   * Adds jobs that depend on each other, in any queues: all of them, or none. A job starts once the
   * jobs in its `dependsOn` have finished, and `job.dependencies()` has their results.
   */
  addFlow<
    Ref extends string,
    const Jobs extends readonly WithDurations<FlowJob<Ref>>[] = readonly FlowJob<Ref>[],
    Q = unknown,
  >(
    jobs: CheckedFlow<Ref, Jobs, Q>,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<FlowResults<Jobs[number]> & AddedFlow<Jobs[number]['ref']>> {
    return timedFlow(jobs)(limit =>
      addFlow(limit.sending(limit.start(this)).#queues, jobs as readonly FlowJob[], options),
    ) as Promise<never>
  }

  /**
   * Starts a relay, which moves the jobs that were added with the option `db` from PostgreSQL to
   * their queues. Rejects if the outbox table does not exist.
   */
  async outbox<Form extends string = 'text'>(
    options: WithDurations<OutboxOptions, Form>,
  ): Promise<Outbox> {
    return await openOutbox(
      this.#openCore(),
      new Queues(this.#options, this.#owner),
      inMs<OutboxOptions>(options),
    )
  }

  /** The names of the cluster's job queues, sorted. */
  async listQueues(options?: AdminCallOptions): Promise<string[]> {
    checkOptions('kafka.listQueues', options)
    await using core = this.core()
    return await listQueues(core, options)
  }

  /** Creates an admin client, which connects on the first call. */
  admin(): Admin {
    return new Admin(this.core())
  }

  /** @internal Creates the connections and the metadata cache on which a client is built. */
  core(): ClientCore {
    const core = this.#openCore()
    this.#owner?.adopt(ownedClient(core))
    return core
  }

  /** @private For the clients of other entry points, which open their own cores. */
  origin(): { options: KafkaOptions; owner: ClientOwner | undefined; release: string } {
    return { options: this.#options, owner: this.#owner, release: releaseVersion }
  }

  /** @private For `defineTopic`. */
  [topicsOfClient](): OpenTopics {
    return this.#queues.topics
  }

  get #queues(): Queues {
    this.#queuesOnceUsed ??= new Queues(this.#options, this.#owner)
    return this.#queuesOnceUsed
  }

  #producerOn<K, V>(core: ClientCore, options: ProducerOptions<K, V>): Producer<K, V> {
    const producer = new Producer(core, options)
    this.#setTopicRefresh(core)
    // A transactional producer also writes the jobs of `add(…, { transaction })`.
    if (options.transactionalId === undefined && options.allowQueueTopics !== true) {
      core.metadata.onTopicLoaded = watchPlainTopics(core, 'producer')
    }
    this.#owner?.adopt(ownedClient(core, { close: timeoutMs => producer.close({ timeoutMs }) }))
    return producer
  }

  #setTopicRefresh({ metadata }: ClientCore): void {
    metadata.refreshEvery(this.#options.metadataMaxAgeMs ?? topicRefreshMs)
  }

  #openCore(): ClientCore {
    requireOpenOwner(this.#owner)
    return openCore(this.#options)
  }
}
