// Creates topics through the controller on first use: internal topics, and client topics if
// `auto.create.topics.enable` is set.

import { type Clock, type Logger, TaskScope, TimeoutError } from '@klamm/base/env'
import { CreateTopics, errorCodes, errorNameOf, isRetriable } from '@klamm/protocol'
import { isInternalTopic } from '../metadata/index.ts'
import type { TopicSpec, TopicsOnDemand } from '../metadata/topics-on-demand.ts'
import type { ControllerChannel } from '../network/controller-channel.ts'

export type { TopicSpec }

export interface TopicCreatorOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly controller: ControllerChannel
  /**
   * The number of brokers in the cluster. Just after startup, when not all brokers have registered
   * yet, this is the expected number of brokers.
   */
  readonly clusterSize: () => number
  readonly specs: ReadonlyMap<string, TopicSpec>
  readonly onFailure: (error: unknown) => void
}

const timeoutMs = 10_000
const version = 7

/** The maximum number of client topics that are being created at the same time. */
const maxCreating = 100

/**
 * The maximum number of topics that wait for their turn. A request for a further topic is ignored;
 * that topic is created when the client retries.
 */
const maxWaiting = 2_000

/** How long a refusal is remembered: for longer than a client waits between its retries. */
const refusalMs = 5_000

/** The maximum number of refusals that are remembered. The oldest is forgotten first. */
const maxRefusals = 2_000

/** The settings of an auto-created client topic. */
const defaultTopicSpec: TopicSpec = {
  partitionCount: -1,
  replicationFactor: -1,
  configs: new Map(),
}

export class TopicCreator implements TopicsOnDemand, AsyncDisposable {
  readonly #options: TopicCreatorOptions
  readonly #scope: TaskScope
  readonly #creating = new Set<string>()
  readonly #waiting = new Map<string, TopicSpec>()
  /** When each topic was last refused, oldest first. */
  readonly #refusedAtMs = new Map<string, number>()

  constructor(options: TopicCreatorOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  ensure(name: string, given: Partial<TopicSpec> = {}): void {
    const spec = this.#specOf(name, given)
    if (spec === undefined || this.#creating.has(name)) return
    // Groups and transactions must not wait behind a client's long list of topics.
    if (this.#creating.size < maxCreating || this.#options.specs.has(name)) this.#start(name, spec)
    else if (this.#waiting.size < maxWaiting) this.#waiting.set(name, spec)
  }

  wasRefused(name: string): boolean {
    const atMs = this.#refusedAtMs.get(name)
    return atMs !== undefined && this.#options.clock.monotonicMs() - atMs < refusalMs
  }

  #rememberRefusal(name: string): void {
    this.#refusedAtMs.delete(name)
    this.#refusedAtMs.set(name, this.#options.clock.monotonicMs())
    const [oldest = name] = this.#refusedAtMs.keys()
    if (this.#refusedAtMs.size > maxRefusals) this.#refusedAtMs.delete(oldest)
  }

  #start(name: string, spec: TopicSpec): void {
    this.#waiting.delete(name)
    this.#creating.add(name)
    this.#scope.spawn(`create ${name}`, async signal => {
      try {
        await this.#create(name, spec, signal)
      } finally {
        this.#creating.delete(name)
      }
      const [next] = this.#waiting
      if (next !== undefined && this.#creating.size < maxCreating) this.#start(...next)
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  /**
   * Returns the settings with which to create the topic, or undefined if the topic is the internal
   * topic of a feature that this broker does not provide.
   */
  #specOf(name: string, given: Partial<TopicSpec>): TopicSpec | undefined {
    const spec = this.#options.specs.get(name)
    return spec === undefined && !isInternalTopic(name) ? { ...defaultTopicSpec, ...given } : spec
  }

  async #create(name: string, spec: TopicSpec, signal: AbortSignal): Promise<void> {
    const { controller, clusterSize, log } = this.#options
    const topic = {
      name,
      numPartitions: spec.partitionCount,
      replicationFactor: Math.min(spec.replicationFactor, clusterSize()),
      assignments: [],
      configs: [...spec.configs].map(([name, value]) => ({ name, value })),
    }
    try {
      const response = await controller.request(
        CreateTopics,
        version,
        { topics: [topic], timeoutMs, validateOnly: false },
        { timeoutMs, signal, errorOf: ({ topics }) => topics[0]?.errorCode ?? errorCodes.NONE },
      )
      const errorCode = response.topics[0]?.errorCode ?? errorCodes.NONE
      if (errorCode === errorCodes.NONE || errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return
      const error = errorNameOf(errorCode)
      if (!isRetriable(error)) this.#rememberRefusal(name)
      log.warn('automatic topic creation failed', { topic: name, error })
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      log.warn('automatic topic creation timed out waiting for the controller', { topic: name })
    }
  }
}
