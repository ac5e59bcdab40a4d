// Swarm testing: derives the workload and fault mix from a seed. Each seed omits some kinds of
// faults and weights the others randomly, so that rare combinations occur often enough over many
// seeds.

import type { Random } from '@klamm/base'
import type { AssignorName } from '@klamm/client'
import type { DiskOptions } from '@klamm/sim'
import type { StoreSizes } from '../../../packages/broker/src/storage/segments/segment-store.ts'
import {
  type Conditions,
  type FaultSettings,
  withBitFlips,
} from '../../../packages/testing/src/simulation/faults.ts'
import { type GroupProtocols, groupProtocols } from '../clients/group-protocols.ts'
import type { ShareOptions } from '../share/share-options.ts'
import { type TransactionOptions, transactionOptions } from '../transactions/transaction-options.ts'
import { type Rarities, rarities } from './rarities.ts'

export interface SwarmOptions extends FaultSettings, Conditions {
  readonly partitionCount: number
  /** The number of machines that run a producer program. */
  readonly producerCount: number
  /**
   * The number of raw producers, which use edge cases of the protocol that the client never does.
   */
  readonly rawProducerCount: number
  /** The mean pause between two calls of one producer, in ms. */
  readonly meanPauseMs: number
  readonly maxRecordsPerBatch: number
  readonly maxInFlight: number
  /** The number of machines that run a member of the consumer group. */
  readonly memberCount: number
  /** The assignor lists, which are given to the members round-robin. */
  readonly assignors: readonly (readonly AssignorName[])[]
  /** Classic if absent. */
  readonly groupProtocols?: GroupProtocols
  readonly hasStaticMembers: boolean
  /** Whether a raw client commits offsets on behalf of stale members. */
  readonly hasZombie: boolean
  /** Whether a raw client reads without using leader epochs. */
  readonly hasPlainReader?: boolean
  /** How long client programs live on average, in ms. */
  readonly meanLifeMs: number
  readonly cleanup: CleanupOptions
  /** Whether a topic is created, used and deleted, again and again. */
  readonly hasTopicChurn: boolean
  /** Whether an operator program keeps reassigning partitions and electing leaders. */
  readonly hasOperator?: boolean
  /** Whether a topic gets more partitions and is re-created under a running group. */
  readonly hasChangingTopic?: boolean
  /** Whether group members leave just before their coordinator fails. */
  readonly hasLeaver?: boolean
  /** Whether the producers' links stall for longer than their delivery timeout. */
  readonly hasStalledLinks?: boolean
  /** Whether producers continue after their state has expired. */
  readonly hasIdleProducers?: boolean
  /** If absent, the default sizes apply, and a run fills neither a segment nor a cache. */
  readonly storeSizes?: StoreSizes | undefined
  readonly reads?: DiskOptions['reads']
  readonly rarities?: Rarities
  readonly transactions?: TransactionOptions | undefined
  readonly share?: ShareOptions | undefined
}

/** The cleanup of old records, in the programs' topic and in the coordinators' internal topics. */
export interface CleanupOptions {
  /** If true, every record has a key, and some records are tombstones. */
  readonly isCompacted: boolean
  /** Whether records are deleted, by retention time or size or by DeleteRecords. */
  readonly isDeleted: boolean
  /** Whether a program keeps changing the cleanup policy. */
  readonly isChanged?: boolean
  /** Whether a program calls DeleteRecords. */
  readonly hasDeleter: boolean
  readonly topicConfigs: Readonly<Record<string, string>>
  readonly brokerConfigs: Readonly<Record<string, string>>
}

/**
 * Possible groups, each with assignor lists that have an assignor in common. A member that lists
 * both an eager and the cooperative assignor is migrating from one to the other.
 */
const groups: readonly (readonly (readonly AssignorName[])[])[] = [
  [['cooperative-sticky']],
  [['cooperative-sticky']],
  [['range']],
  [['sticky']],
  [['roundrobin', 'range'], ['range'], ['sticky', 'range']],
  [['cooperative-sticky', 'range'], ['range'], ['cooperative-sticky', 'range']],
]

export function swarmOptions(random: Random, brokerCount: number): SwarmOptions {
  const swarm = anySwarm(random, brokerCount)
  return random.fork('flipBit').chance(0.1) ? withBitFlips(swarm) : swarm
}

function anySwarm(random: Random, brokerCount: number): SwarmOptions {
  const weight = (from = random): number => (from.chance(0.35) ? 0 : 0.1 + from.float() ** 2 * 5)
  const rawProducerCount = random.chance(0.5) ? 0 : 1 + random.below(2)
  const partitionCount = 1 + random.below(4)
  const producerCount = random.below(3) + (rawProducerCount === 0 ? 1 : 0)
  return {
    partitionCount,
    producerCount,
    rawProducerCount,
    // Keep the total rate independent of the producer count: more traffic finds no more bugs.
    meanPauseMs: (producerCount + rawProducerCount) * (40 + random.below(260)),
    maxRecordsPerBatch: 1 + random.below(8),
    maxInFlight: 1 + random.below(5),
    memberCount: random.below(5),
    assignors: random.pick(groups),
    groupProtocols: groupProtocols(random.fork('group protocols')),
    hasStaticMembers: random.chance(0.2),
    hasZombie: random.chance(0.2),
    hasPlainReader: random.fork('plain reader').chance(0.5),
    meanLifeMs: random.pick([3_000, 10_000, 60_000]),
    meanClientFaultMs: random.pick([500, 3_000, 60_000]),
    cleanup: cleanupOptions(random.fork('cleanup')),
    hasTopicChurn: random.chance(0.3),
    hasOperator: random.fork('operator').chance(0.3),
    hasChangingTopic: random.fork('changing topic').chance(0.3),
    hasLeaver: random.fork('leaver').chance(0.2),
    hasStalledLinks: random.fork('stalled links').chance(0.15),
    hasIdleProducers: random.fork('idle producers').chance(0.2),
    storeSizes: storeSizes(random.fork('store sizes')),
    rarities: rarities(random.fork('rarities')),
    transactions: transactionOptions(random.fork('transactions')),
    meanFaultMs: 300 + random.below(5_000),
    maxFaultMs: random.chance(0.5) ? 20_000 : 500 + random.below(5_000),
    weights: {
      killProcess: weight(),
      cutPower: weight(),
      killAll: random.chance(0.5) ? 0 : 0.3,
      restart: weight(),
      isolate: weight(),
      lagBehind: weight(random.fork('lagBehind')) / 3,
      blockOneWay: weight(),
      split: weight(),
      clog: weight(),
      cutConnection: weight(),
      freeze: weight(),
      slowDisk: weight(),
      failFlush: weight() / 3,
      skewClock: weight() / 3,
      fillDisk: weight(random.fork('fillDisk')) / 3,
      replaceDisk: random.fork('replaceDisk').chance(0.2) ? 1 : 0,
      flipBit: 0,
    },
    cutProbabilities: {
      ack: random.chance(0.6) ? 0 : random.float() ** 2 * 0.015,
      deletion: cutProbability(random.fork('deletions')),
      election: cutProbability(random.fork('elections')),
      join: cutProbability(random.fork('joins')),
    },
    lossProbability: random.chance(0.5) ? 0 : random.float() * 0.1,
    meanExtraFlushMs: Array.from({ length: brokerCount }, () =>
      random.chance(0.5) ? 0.5 : random.float() ** 2 * 40,
    ),
  }
}

/** Small enough that brokers roll segments, evict index pages and start from checkpoints. */
function storeSizes(random: Random): StoreSizes | undefined {
  if (random.chance(0.3)) return undefined
  return {
    segmentBytes: random.pick([30_000, 200_000, 1_000_000]),
    cacheBytes: random.pick([0, 5_000, 1_000_000]),
    indexCacheBytes: random.pick([0, 5_000, 50_000]),
    pageRows: random.pick([2, 8, 64]),
    checkpointRows: random.pick([10, 50, 200]),
  }
}

/**
 * The bytes between metadata snapshots: either so few that brokers start from snapshots and fetch
 * them from the controller, or so many that no snapshot is taken.
 */
function metadataSnapshotBytes(random: Random): number {
  const own = random.fork('metadata snapshots')
  return own.chance(0.5) ? 1_000_000 : 500 + own.below(20_000)
}

/** The probability of a power cut after an event that occurs only a few times per run. */
function cutProbability(random: Random): number {
  return random.chance(0.6) ? 0 : random.float() * 0.2
}

export interface ProgramSpec {
  readonly name: string
  readonly kind: 'producer' | 'deleter' | 'tuner' | 'churn' | 'member' | 'operator' | 'watcher'
}

/** The programs of a run, each of which gets its own machine. */
export function programsOf(swarm: SwarmOptions): ProgramSpec[] {
  const { producerCount, memberCount, hasTopicChurn, hasOperator = false, cleanup } = swarm
  const several = (kind: ProgramSpec['kind'], count: number): ProgramSpec[] => {
    return Array.from({ length: count }, (_, i) => ({ name: `${kind}-${i + 1}`, kind }))
  }
  return [
    ...several('producer', producerCount),
    ...several('deleter', cleanup.hasDeleter ? 1 : 0),
    ...several('tuner', cleanup.isChanged ? 1 : 0),
    ...several('churn', hasTopicChurn ? 1 : 0),
    ...several('member', memberCount),
    ...several('operator', hasOperator ? 1 : 0),
    ...several('watcher', memberCount > 0 ? 1 : 0),
  ]
}

/** Random cleanup settings, under which cleanup takes seconds instead of the default days. */
function cleanupOptions(random: Random): CleanupOptions {
  const policy = random.pick(['none', 'none', 'delete', 'compact', 'compact,delete'])
  const isCompacted = policy.includes('compact')
  const isDeleted = policy.includes('delete')
  const limits: Record<string, string> = {}
  if (isDeleted && random.chance(0.7)) limits['retention.ms'] = `${500 + random.below(10_000)}`
  if (isDeleted && random.chance(0.5)) limits['retention.bytes'] = `${500 + random.below(20_000)}`
  const hasDeleter = policy !== 'compact' && random.chance(0.3)
  return {
    isCompacted,
    isDeleted: isDeleted || hasDeleter,
    isChanged: isCompacted && random.fork('changes').chance(0.5),
    hasDeleter,
    topicConfigs: {
      'cleanup.policy': policy === 'none' ? 'delete' : policy,
      'delete.retention.ms': `${random.below(5_000)}`,
      'min.compaction.lag.ms': `${random.pick([0, 0, 1_000])}`,
      ...limits,
    },
    brokerConfigs: {
      'log.retention.check.interval.ms': `${100 + random.below(2_000)}`,
      'log.cleaner.enable': `${random.chance(0.8)}`,
      'log.cleaner.backoff.ms': `${50 + random.below(2_000)}`,
      'log.cleaner.min.cleanable.ratio': `${random.pick([0, 0.1, 0.5])}`,
      'log.cleaner.dedupe.buffer.size': `${random.pick([1_000, 10_000, 1_000_000])}`,
      'log.cleaner.delete.retention.ms': `${random.below(5_000)}`,
      // Only records older than this are compacted.
      'log.roll.ms': `${100 + random.below(3_000)}`,
      'metadata.log.max.record.bytes.between.snapshots': `${metadataSnapshotBytes(random)}`,
    },
  }
}
