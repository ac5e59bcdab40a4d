// A scriptable fake cluster: brokers on a simulated network in virtual time. They respond sensibly
// by default, and a test can override, withhold or corrupt any response.

import {
  AllocateProducerIds,
  AlterPartition,
  type ApiSchema,
  apiSchemas,
  BrokerHeartbeat,
  BrokerRegistration,
  DescribeJobs,
  Envelope,
  errorCodes,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import type { KafkaOptions } from '../options.ts'
import { CountingEnv } from './counting-env.ts'
import { defaultAnswer, versionsResponse } from './default-answers.ts'
import { type AnyAnswer, type Asked, FakeConnection } from './fake-connection.ts'
import { FakeState } from './fake-state.ts'
import { endpointOf } from './partition-errors.ts'

export interface FakeClusterOptions {
  /** The number of brokers, with ids 1 to n. Defaults to 3. */
  readonly brokers?: number
  /**
   * The partition count of each topic. Partition p is led by broker p % n + 1 and replicated on all
   * brokers.
   */
  readonly topics?: Readonly<Record<string, number>>
  /**
   * Whether a log accepts any first sequence number from an unknown producer, as Apache Kafka does.
   * By default it accepts only 0.
   */
  readonly takesAnySequence?: boolean
  /**
   * The rack of each broker. Enables follower fetching (KIP-392): leaders redirect consumers to a
   * replica in the consumer's rack, and followers serve their fetches.
   */
  readonly racks?: readonly string[]
  /** The seed for random delays and backoff. Defaults to 1. */
  readonly seed?: number
}

export interface RequestContext {
  readonly brokerId: number
  readonly version: number
  readonly clientId: string | null
  /** When the request arrived, in virtual ms. */
  readonly atMs: number
  /** The connection's cluster-wide number, from 0. Distinguishes lanes and reconnections. */
  readonly connection: number
  nowMs(): number
  /** Waits in virtual time. */
  sleep(ms: number): Promise<void>
}

/**
 * How a broker handles a request. `drop`: never respond, which also blocks later responses on the
 * connection. `close`: close the connection instead of responding. `cut`: send part of a response,
 * then close. `garbage`: send a malformed response. Undefined: use the default response.
 */
export type Answer<S extends ApiSchema> =
  ResponseOf<S> | 'drop' | 'close' | 'cut' | 'garbage' | undefined

export type Responder<S extends ApiSchema> = (
  request: RequestOf<S>,
  context: RequestContext,
) => Answer<S> | Promise<Answer<S>>

export interface RecordedRequest<S extends ApiSchema = ApiSchema> extends RequestContext {
  readonly schema: S
  readonly request: RequestOf<S>
}

type AnyResponder = (request: never, context: RequestContext) => unknown

/** Inter-broker APIs, which are not advertised to clients. */
const internal: ReadonlySet<ApiSchema> = new Set<ApiSchema>([
  AllocateProducerIds,
  AlterPartition,
  BrokerHeartbeat,
  BrokerRegistration,
  Envelope,
])

export class FakeCluster implements AsyncDisposable {
  readonly world: SimWorld
  readonly #state: FakeState
  readonly #counting: CountingEnv
  readonly #responders = new Map<number, AnyResponder>()
  readonly #once = new Map<number, AnyResponder[]>()
  readonly #requests: RecordedRequest[] = []
  readonly #delays = new Map<number, number>()
  readonly #ranges = new Map<number, readonly [number, number] | undefined>()
  readonly #connections = new Map<FakeConnection, number>()
  readonly #failures: unknown[] = []
  #nextConnection = 0

  constructor(options: FakeClusterOptions = {}) {
    const { brokers = 3, topics = {}, seed = 1 } = options
    this.world = new SimWorld({ seed })
    const ids = Array.from({ length: brokers }, (_, i) => i + 1)
    this.#state = new FakeState(ids, this.world.random('fake'), options)
    this.#counting = new CountingEnv(this.world.node('client').start())
    for (const [name, partitions] of Object.entries(topics)) this.createTopic(name, partitions)
    for (const id of ids) this.#start(id)
  }

  /** The environment (clock, network and so on) for the client under test. */
  get env(): ClientEnv {
    return this.#counting.env
  }

  /** `host:port` of every broker. */
  get bootstrap(): readonly string[] {
    return this.#state.brokerIds.map(id => `broker-${id}:9092`)
  }

  /** Virtual ms since the start. */
  get nowMs(): number {
    return this.world.scheduler.nowMs
  }

  /** Options for `new Kafka` or `openCore` that reach this cluster. */
  options(more: Partial<KafkaOptions> = {}): KafkaOptions {
    return { brokers: this.bootstrap, env: this.env, ...more }
  }

  /** Advances virtual time until the promise settles, and returns its value. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    const settled = await this.world.scheduler.settle(promise.then(value => [value] as const))
    this.#throwFailure()
    return settled[0]
  }

  /** Advances virtual time until the promise rejects, and returns the KafkaError. */
  rejection(promise: Promise<unknown>): Promise<KafkaError> {
    return this.settle(rejectionOf(promise))
  }

  /** Like `rejection`, for promises that may reject at the same time. */
  rejections(promises: readonly Promise<unknown>[]): Promise<KafkaError[]> {
    return this.settle(Promise.all(promises.map(rejectionOf)))
  }

  /** Advances virtual time by `ms`. */
  async run(ms: number): Promise<void> {
    await this.world.scheduler.runFor(ms)
    this.#throwFailure()
  }

  /** Advances virtual time until the condition holds. Throws after `limitMs`. */
  async until(condition: () => boolean, limitMs = 60_000): Promise<void> {
    const isMet = await this.world.scheduler.runUntilTrue(condition, limitMs)
    this.#throwFailure()
    if (!isMet) throw new Error(`the condition was not met within ${limitMs} ms`)
  }

  /** Handles all further requests of this API with `respond`. */
  on<S extends ApiSchema>(schema: S, respond: Responder<S>): void {
    this.#responders.set(schema.key, respond)
  }

  /** Overrides the response to the next request of this API only. Repeated calls queue up. */
  once<S extends ApiSchema>(schema: S, answer: Answer<S> | Responder<S>): void {
    const queue = this.#once.get(schema.key) ?? []
    queue.push(typeof answer === 'function' ? (answer as AnyResponder) : () => answer)
    this.#once.set(schema.key, queue)
  }

  /** The requests of this API that were received so far, in order of arrival. */
  requests<S extends ApiSchema>(schema: S): readonly RecordedRequest<S>[] {
    const isOfSchema = (asked: RecordedRequest): asked is RecordedRequest<S> =>
      asked.schema.key === schema.key
    return this.#requests.filter(isOfSchema)
  }

  /** Delays every response of this broker by `ms`. */
  delay(brokerId: number, ms: number): void {
    this.#delays.set(brokerId, ms)
  }

  /**
   * Sets the version range that brokers advertise for an API on new connections. Undefined marks
   * the API as unsupported.
   */
  versions(schema: ApiSchema, range: readonly [number, number] | undefined): void {
    this.#ranges.set(schema.key, range)
  }

  /**
   * Simulates a process crash: connections close, and new ones are refused. Other brokers take over
   * its partitions, unless `keepLeaders` is set.
   */
  kill(brokerId: number, { keepLeaders = false } = {}): void {
    this.#down(brokerId, 'process', keepLeaders)
  }

  /** Simulates a power failure: the host goes silent, and does not even refuse connections. */
  vanish(brokerId: number, { keepLeaders = false } = {}): void {
    this.#down(brokerId, 'power', keepLeaders)
  }

  /**
   * Simulates a hung process: connections stay open, but get no responses. Other brokers take over
   * its partitions.
   */
  freeze(brokerId: number): void {
    this.#state.frozen.add(brokerId)
    this.#without(brokerId)
  }

  restart(brokerId: number): void {
    this.#state.alive.add(brokerId)
    this.#start(brokerId)
  }

  /** Closes every connection between the client and this broker, which remains reachable. */
  disconnect(brokerId: number): void {
    for (const [connection, id] of [...this.#connections]) if (id === brokerId) connection.close()
  }

  createTopic(name: string, partitions: number): void {
    this.#state.createTopic(name, partitions)
  }

  deleteTopic(name: string): void {
    this.#state.topics.delete(name)
  }

  /** Grows the topic to a total of `partitions`. */
  addPartitions(name: string, partitions: number): void {
    this.#state.addPartitions(name, partitions)
  }

  topicId(name: string): string {
    return this.#state.topic(name).topicId
  }

  leader(topic: string, partition: number): number {
    return this.#state.partition(topic, partition).leaderId
  }

  /** Changes the leader and bumps the leader epoch. A `brokerId` of -1 means no leader. */
  moveLeader(topic: string, partition: number, brokerId: number): void {
    this.#state.lead(this.#state.partition(topic, partition), brokerId)
  }

  /**
   * Sets the coordinator of a group or transactional id, or -1 for none. The default is the first
   * broker.
   */
  setCoordinator(key: string, brokerId: number): void {
    this.#state.coordinators.set(key, brokerId)
  }

  /** The stored record batches of a partition, with their base offset and leader epoch assigned. */
  batches(topic: string, partition: number): readonly Uint8Array[] {
    return this.#state.partition(topic, partition).log.batches
  }

  /** Appends a batch as a producer would. Returns the base offset. */
  append(topic: string, partition: number, batch: Uint8Array): number {
    const { log, leaderEpoch } = this.#state.partition(topic, partition)
    const appended = log.append(batch, leaderEpoch)
    if ('error' in appended) throw new Error(appended.error)
    this.#state.appended()
    return appended.baseOffset
  }

  /** Advances the log start offset, as retention does. */
  trim(topic: string, partition: number, logStartOffset: number): void {
    this.#state.partition(topic, partition).log.logStartOffset = logStartOffset
  }

  /** Discards the partition's producer state (epochs and sequence numbers). */
  forgetProducers(topic: string, partition: number): void {
    this.#state.partition(topic, partition).log.forgetProducers()
  }

  /** The group's committed offset (the next offset to read), or undefined if there is none. */
  committed(groupId: string, topic: string, partition: number): number | undefined {
    return this.#state.committed.get(groupId)?.get(`${topic}-${partition}`)?.offset
  }

  /** The number of the client's pending timers. It is 0 after a clean close. */
  get pendingTimers(): number {
    return this.#counting.pendingTimers
  }

  /**
   * The number of open connections to running brokers. A broker sees a close shortly after the
   * client does.
   */
  get openConnections(): number {
    return this.#connections.size
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#throwFailure()
  }

  #start(brokerId: number): void {
    const { network } = this.world.node(`broker-${brokerId}`).start()
    network
      .listen({ kind: 'tcp', ...endpointOf(brokerId) }, stream => {
        const number = this.#nextConnection++
        const connection: FakeConnection = new FakeConnection(stream, {
          rangeOf: schema => this.#rangeOf(schema),
          answer: asked => this.#answer(brokerId, number, asked),
          unsupported: () => {
            const context = { schemas: apiSchemas, rangeOf: this.#rangeOf }
            return versionsResponse(context, errorCodes.UNSUPPORTED_VERSION)
          },
          onFailure: error => this.#failures.push(error),
          onClose: () => this.#connections.delete(connection),
        })
        this.#connections.set(connection, brokerId)
      })
      .catch((error: unknown) => this.#failures.push(error))
  }

  #down(brokerId: number, kind: 'process' | 'power', keepLeaders: boolean): void {
    this.world.node(`broker-${brokerId}`).crash(kind)
    for (const [connection, id] of this.#connections) {
      if (id === brokerId) this.#connections.delete(connection)
    }
    if (keepLeaders) this.#state.alive.delete(brokerId)
    else this.#without(brokerId)
  }

  #without(brokerId: number): void {
    this.#state.alive.delete(brokerId)
    this.#state.failOver(brokerId)
  }

  readonly #rangeOf = (schema: ApiSchema): readonly [number, number] | undefined => {
    if (this.#ranges.has(schema.key)) return this.#ranges.get(schema.key)
    // Like Apache Kafka, it has no job stores.
    return internal.has(schema) || schema === DescribeJobs ? undefined : schema.versions
  }

  async #answer(brokerId: number, connection: number, asked: Asked): Promise<AnyAnswer> {
    const { schema, version, clientId, request } = asked
    const { scheduler } = this.world
    const sleep = (ms: number): Promise<void> =>
      new Promise(resolve => void scheduler.after(ms, resolve))
    const context = {
      brokerId,
      version,
      clientId,
      atMs: this.nowMs,
      connection,
      nowMs: () => this.nowMs,
      sleep,
    }
    this.#requests.push({ ...context, schema, request })
    if (this.#state.frozen.has(brokerId)) return 'drop'
    const delayMs = this.#delays.get(brokerId) ?? 0
    if (delayMs > 0) await sleep(delayMs)
    for (const respond of [this.#once.get(schema.key)?.shift(), this.#responders.get(schema.key)]) {
      if (respond === undefined) continue
      const scripted = await respond(request as never, context)
      if (scripted !== undefined) return scripted as AnyAnswer
    }
    return defaultAnswer(schema, request, {
      ...context,
      state: this.#state,
      rangeOf: this.#rangeOf,
      schemas: apiSchemas,
    })
  }

  #throwFailure(): void {
    const [failure] = this.#failures.splice(0)
    if (failure !== undefined) throw failure
  }
}

async function rejectionOf(promise: Promise<unknown>): Promise<KafkaError> {
  try {
    await promise
  } catch (error) {
    if (KafkaError.is(error)) return error
    throw error
  }
  throw new Error('the promise was fulfilled')
}
