// The consumer's options, with their defaults and validation.

import type { Buffer } from 'node:buffer'
import { invalid } from '../errors.ts'
import { isReadCommitted } from '../isolation-level.ts'
import { checkNonEmpty, checkOneOf, mustBe, positiveInt32 } from '../option-checks.ts'
import type { Deserializer } from '../serde/serde.ts'
import {
  isRecordErrorAction,
  type RecordErrorAction,
  type RecordFailure,
} from './delivery/record-failure.ts'
import type { ResetPolicy } from './fetch/core/effects.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'
import { type AssignorName, assignorNamed } from './group/assignors/registry.ts'
import type { PatientAssignor } from './group/classic/leader.ts'
import {
  type ConsumerHandlerOptions,
  type Handling,
  msOf,
  resolveHandling,
} from './handler-options.ts'
import { type RebalanceHooks, resolveHooks } from './rebalance-hooks.ts'

type Decide = (failure: RecordFailure) => RecordErrorAction | Promise<RecordErrorAction>

type GroupProtocol = 'classic' | 'consumer'

type FromBeginning = boolean | 'none'

/** Options of `Kafka.consumer`. */
export interface ConsumerOptions<K = Buffer, V = Buffer>
  extends ConsumerHandlerOptions,
    RebalanceHooks {
  /** The consumer group to join. Required unless `partitions` is set. */
  readonly groupId?: string | undefined
  /** The topics to subscribe to, as names or patterns. Patterns also match topics created later. */
  readonly topics?: readonly (string | RegExp)[] | undefined
  /**
   * Assigns partitions manually instead of joining a group: either a list, or `all` for every
   * partition of `topics`, including those added later. If `groupId` is set, offsets are still
   * committed under it.
   */
  readonly partitions?: readonly TopicPartition[] | 'all' | undefined
  /**
   * Where a group begins at its first start: `true` for the oldest message, `false` for the end. A
   * function chooses per topic. Later, a partition whose offset is missing or out of range is read
   * from its oldest message. Only an explicit `false` also starts at the end of a topic that is
   * added to `topics` by name. `none` fails with ERR_NO_OFFSET or OFFSET_OUT_OF_RANGE instead.
   * Default: the end.
   */
  readonly fromBeginning?:
    | FromBeginning
    | ((topic: string) => FromBeginning | undefined)
    | undefined
  /**
   * The group protocol. With `consumer` (KIP-848) the coordinator assigns the partitions, and sets
   * the session timeout and the heartbeat interval. Default: `classic`.
   */
  readonly groupProtocol?: GroupProtocol | undefined
  /**
   * With `groupProtocol: 'consumer'`, the coordinator's assignor to request, such as `uniform` or
   * `range`. Default: the first in the broker's `group.consumer.assignors`.
   */
  readonly groupRemoteAssignor?: string | undefined
  /**
   * Enables static membership (KIP-345): the member keeps its partitions while it is offline, until
   * its session times out. Must be unique within the group.
   */
  readonly groupInstanceId?: string | undefined
  /**
   * Partition assignors in order of preference. All members of the group must have at least one
   * assignor in common. To migrate a group to another assignor, first deploy all members with both
   * assignors, then with only the new one. When migrating from KafkaJS, the old assignor is
   * `RoundRobinAssigner`. Default: `['cooperative-sticky']`.
   */
  readonly assignors?: readonly (AssignorName | PatientAssignor)[] | undefined
  /** The member's partitions are reassigned after this long without a heartbeat. Default: 45 s. */
  readonly sessionTimeoutMs?: number | undefined
  /**
   * Time between heartbeats. They continue while handlers run, unless a handler blocks the event
   * loop. A member learns of a rebalance from them. Default: 500 ms.
   */
  readonly heartbeatIntervalMs?: number | undefined
  /**
   * How long a rebalance waits for handlers that are still running on revoked partitions. After
   * this timeout the rebalance continues without waiting: the messages of those handlers may be
   * processed twice, and their commits are rejected. Default: 60 s.
   */
  readonly rebalanceTimeoutMs?: number | undefined
  /**
   * Whether to commit processed offsets every `autoCommitIntervalMs`, when partitions are revoked,
   * and on close. Default: `true`.
   */
  readonly autoCommit?: boolean | undefined
  /** Time between automatic commits. Default: 5 s. */
  readonly autoCommitIntervalMs?: number | undefined
  /** Memory limit for prefetched records across all partitions, in bytes. Default: 32 MiB. */
  readonly maxBufferedBytes?: number | undefined
  /**
   * Bytes requested per partition per fetch. Up to twice as many are buffered. Default: 1 MiB,
   * which doubles up to 8 MiB while the handler waits for messages.
   */
  readonly maxBytesPerPartition?: number | undefined
  /** The broker waits up to `maxWaitMs` for this many bytes before it responds. Default: 1. */
  readonly minBytes?: number | undefined
  /** How long the broker may wait for `minBytes` before it responds to a fetch. Default: 500 ms. */
  readonly maxWaitMs?: number | undefined
  /**
   * `read_uncommitted` also delivers the records of open and aborted transactions. Default:
   * `read_committed`.
   */
  readonly isolationLevel?: 'read_uncommitted' | 'read_committed' | undefined
  /** The consumer's rack. Enables follower fetching from a replica in the same rack (KIP-392). */
  readonly rackId?: string | undefined
  /** Deserializers for keys and values. Default: none, so both are Buffers. */
  readonly key?: Deserializer<K> | undefined
  readonly value?: Deserializer<V> | undefined
  /**
   * How to handle a corrupt batch or a record that cannot be deserialized. Default: `deadLetter` if
   * both `attempts` and `deadLetterTopic` are set, otherwise `fail`.
   */
  readonly onRecordError?: RecordErrorAction | Decide | undefined
  /**
   * The topic for messages that have used up their `attempts`, and for the `deadLetter` action. It
   * is created for its first record. Headers on each record give its origin and the error.
   */
  readonly deadLetterTopic?: string | undefined
  /**
   * How long a handler or rebalance hook that keeps throwing is retried before `run` rejects: ms, a
   * text such as `'5m'`, or Infinity. Default: 5 minutes.
   */
  readonly retryFor?: number | string | undefined
  /**
   * Limits the retries of handlers by count, in place of `retryFor`: `run` rejects after more than
   * `maxRestarts` (5) failures of one partition within `windowMs` (60 s). With `attempts`, a
   * message's failures do not count. Default: none.
   */
  readonly restart?: { readonly maxRestarts?: number; readonly windowMs?: number } | undefined
  /** Whether the broker may auto-create topics that are subscribed to by name. Default: `false`. */
  readonly allowAutoTopicCreation?: boolean | undefined
  /** Turns off the warning that a topic belongs to a queue which this process has opened. */
  readonly allowQueueTopics?: boolean | undefined
}

/** Validated options with the defaults applied. */
export interface ResolvedConsumerOptions<K, V> {
  readonly groupId: string | undefined
  readonly topics: readonly (string | RegExp)[]
  readonly partitions: readonly TopicPartition[] | 'all' | undefined
  readonly resetPolicy: (topic: string) => ResetPolicy
  /** Whether the program has set `fromBeginning: false` for the topic. */
  readonly asksForEnd: (topic: string) => boolean
  readonly groupProtocol: GroupProtocol
  readonly groupRemoteAssignor: string | undefined
  readonly groupInstanceId: string | undefined
  readonly assignors: readonly PatientAssignor[]
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly rebalanceTimeoutMs: number
  readonly autoCommit: boolean
  readonly autoCommitIntervalMs: number
  readonly maxBufferedBytes: number
  readonly maxBytesPerPartition: number
  readonly maxFetchGrowth: number
  readonly minBytes: number
  readonly maxWaitMs: number
  readonly isReadCommitted: boolean
  readonly rackId: string | undefined
  readonly key: Deserializer<K> | undefined
  readonly value: Deserializer<V> | undefined
  readonly onRecordError: RecordErrorAction | Decide
  readonly deadLetterTopic: string | undefined
  readonly handling: Handling
  readonly hooks: RebalanceHooks | undefined
  readonly allowQueueTopics: boolean
  readonly retryForMs: number
  readonly restart: { readonly maxRestarts: number; readonly windowMs: number } | undefined
  readonly allowAutoTopicCreation: boolean
}

/**
 * Validates the options and applies the defaults. Throws ERR_INVALID_ARGUMENT if an option is
 * invalid.
 */
export function resolveConsumerOptions<K, V>(
  options: ConsumerOptions<K, V>,
): ResolvedConsumerOptions<K, V> {
  const { groupId, partitions, topics = [], fromBeginning, restart } = options
  if (typeof fromBeginning !== 'function') {
    checkOneOf('fromBeginning', fromBeginning, [true, false, 'none'])
  }
  const startOf = typeof fromBeginning === 'function' ? fromBeginning : () => fromBeginning
  if (groupId === undefined && partitions === undefined) {
    throw invalid('groupId or partitions must be set')
  }
  if (groupId === '') throw invalid('groupId must not be empty')
  if (partitions !== undefined && partitions !== 'all' && topics.length > 0) {
    throw invalid('topics must not be set together with a list of partitions')
  }
  const groupProtocol = checkGroupProtocol(options)
  const sessionTimeoutMs = positive(options, 'sessionTimeoutMs', 45_000)
  const heartbeatIntervalMs = positive(options, 'heartbeatIntervalMs', 500)
  if (heartbeatIntervalMs >= sessionTimeoutMs) {
    const rule = `must be less than sessionTimeoutMs (${sessionTimeoutMs}), typically a third of it`
    throw invalid(`heartbeatIntervalMs ${rule}, got ${heartbeatIntervalMs}`)
  }
  return {
    groupId,
    topics,
    partitions,
    resetPolicy: topic => policyOf(startOf(topic)),
    asksForEnd: topic => startOf(topic) === false,
    groupProtocol,
    groupRemoteAssignor: options.groupRemoteAssignor,
    groupInstanceId: options.groupInstanceId,
    assignors: resolveAssignors(options.assignors ?? ['cooperative-sticky']),
    sessionTimeoutMs,
    heartbeatIntervalMs,
    rebalanceTimeoutMs: positive(options, 'rebalanceTimeoutMs', 60_000),
    autoCommit: options.autoCommit ?? true,
    autoCommitIntervalMs: positive(options, 'autoCommitIntervalMs', 5_000),
    maxBufferedBytes: positive(options, 'maxBufferedBytes', 32 * 1024 * 1024),
    maxBytesPerPartition: positive(options, 'maxBytesPerPartition', 1024 * 1024),
    maxFetchGrowth: options.maxBytesPerPartition === undefined ? 8 : 1,
    minBytes: positive(options, 'minBytes', 1),
    maxWaitMs: positive(options, 'maxWaitMs', 500),
    isReadCommitted: isReadCommitted(options.isolationLevel, true),
    rackId: options.rackId,
    key: options.key,
    value: options.value,
    ...resolveFailures(options),
    hooks: resolveHooks(options),
    allowQueueTopics: options.allowQueueTopics === true,
    retryForMs: retryForMsOf(options),
    restart: restart && {
      maxRestarts: restart.maxRestarts ?? 5,
      windowMs: restart.windowMs ?? 60_000,
    },
    allowAutoTopicCreation: options.allowAutoTopicCreation ?? false,
  }
}

function retryForMsOf<K, V>({ retryFor, restart }: ConsumerOptions<K, V>): number {
  if (retryFor === undefined) return 5 * 60_000
  if (restart !== undefined) throw invalid('retryFor replaces restart: set only one of them')
  return retryFor === Infinity ? retryFor : msOf('retryFor', retryFor, 0)
}

type FailureOptions = Pick<
  ResolvedConsumerOptions<unknown, unknown>,
  'handling' | 'onRecordError' | 'deadLetterTopic'
>

function resolveFailures<K, V>(options: ConsumerOptions<K, V>): FailureOptions {
  const { attempts, deadLetterTopic, topics = [], partitions = 'all' } = options
  const continues = attempts !== undefined && deadLetterTopic !== undefined
  const { onRecordError = continues ? 'deadLetter' : 'fail' } = options
  if (typeof onRecordError !== 'function' && !isRecordErrorAction(onRecordError)) {
    const allowed = "'fail', 'skip', 'deadLetter' or a function"
    throw invalid(`onRecordError must be ${allowed}, got '${onRecordError}'`)
  }
  if (onRecordError === 'deadLetter' && deadLetterTopic === undefined) {
    throw invalid("deadLetterTopic must be set when onRecordError is 'deadLetter'")
  }
  const resolved = { handling: resolveHandling(options), onRecordError, deadLetterTopic }
  checkDeadLetterTopic(resolved, partitions === 'all' ? topics : partitions.map(p => p.topic))
  return resolved
}

/** A consumer that read its own dead letters would copy them without end. */
export function checkDeadLetterTopic(
  { handling, deadLetterTopic: name }: FailureOptions,
  topics: readonly (string | RegExp)[],
): void {
  if (handling.retry === undefined || name === undefined) return
  if (typeof name !== 'string' || !/^[\w.-]{1,249}$/.test(name)) {
    throw mustBe('deadLetterTopic', "1 to 249 letters, digits, '.', '_' or '-'", name)
  }
  if (topics.some(each => (typeof each === 'string' ? each === name : name.search(each) >= 0))) {
    throw mustBe('deadLetterTopic', 'a topic that the consumer does not read', name)
  }
}

/** The options of the classic protocol, and what replaces each in a KIP-848 group. */
const classicOnly = {
  assignors: 'use groupRemoteAssignor',
  sessionTimeoutMs: 'set the group config consumer.session.timeout.ms',
  heartbeatIntervalMs: 'set the group config consumer.heartbeat.interval.ms',
} as const

function checkGroupProtocol<K, V>(options: ConsumerOptions<K, V>): GroupProtocol {
  const { groupProtocol = 'classic', groupRemoteAssignor: assignor } = options
  if (groupProtocol === 'classic') {
    if (assignor === undefined) return groupProtocol
    throw invalid(`groupRemoteAssignor requires groupProtocol 'consumer', got '${groupProtocol}'`)
  }
  checkOneOf('groupProtocol', groupProtocol, ['classic', 'consumer'])
  for (const [name, advice] of Object.entries(classicOnly)) {
    if (options[name as keyof typeof classicOnly] === undefined) continue
    throw invalid(`${name} must not be set with groupProtocol 'consumer': ${advice} instead`)
  }
  for (const name of ['groupRemoteAssignor', 'groupInstanceId', 'rackId'] as const) {
    if (options[name] !== undefined) checkNonEmpty(name, options[name])
  }
  return groupProtocol
}

function policyOf(fromBeginning: FromBeginning | undefined): ResetPolicy {
  if (fromBeginning === 'none') return 'none'
  return fromBeginning ? 'earliest' : 'latest'
}

type NumberName =
  | 'sessionTimeoutMs'
  | 'heartbeatIntervalMs'
  | 'rebalanceTimeoutMs'
  | 'autoCommitIntervalMs'
  | 'maxBufferedBytes'
  | 'maxBytesPerPartition'
  | 'minBytes'
  | 'maxWaitMs'

function positive(
  options: { readonly [N in NumberName]?: number | undefined },
  name: NumberName,
  otherwise: number,
): number {
  return positiveInt32(name, options[name] ?? otherwise)
}

function resolveAssignors(
  given: readonly (AssignorName | PatientAssignor)[],
): readonly PatientAssignor[] {
  if (given.length === 0) throw invalid('assignors must not be empty')
  return given.map(each => {
    const assignor = typeof each === 'string' ? assignorNamed(each) : each
    if (assignor === undefined) throw invalid(`unknown assignor '${String(each)}'`)
    return assignor
  })
}
