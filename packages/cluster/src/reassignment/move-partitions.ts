// Reassigns partitions, either to balance load onto a new broker or to drain a broker that is being
// removed. It uses only an admin client, so it works on any cluster.

import { ConfigError, checkOptions } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import { replicaConfigs } from '@klamm/protocol/replica-health'
import { type PlacedPartition, planMoreReplicas, planMoves } from './plan-moves.ts'
import { throttleMoves } from './throttle.ts'

/**
 * The maximum number of concurrent reassignments. The limit leaves the brokers enough capacity to
 * serve other partitions at full speed.
 */
const maxConcurrentMoves = 20

/** Interval between polls of the reassignments in progress, in ms. */
const pollMs = 100

/** How long a broker may take to show a completed reassignment, in ms. */
const metadataLagMs = 5_000

/** Options of the functions that move partitions. */
export interface MoveOptions {
  /** Progress callback: `done` of `total` partitions have moved. */
  readonly onMoved?: (done: number, total: number) => void
  /** Replication limit per broker and direction, in bytes per second. Unlimited by default. */
  readonly throttle?: number | undefined
}

/**
 * Balances replicas and leaders across the brokers. Resolves with the number of partitions moved.
 */
export async function spreadPartitions(admin: Admin, options: MoveOptions = {}): Promise<number> {
  checkOptions('spreadPartitions', options)
  const moves = planMoves({ ...(await placement(admin)), spread: true })
  await movePartitions(admin, moves, options)
  return moves.length
}

/**
 * Adds replicas to the partitions that have fewer than the cluster's default, or than their topic's
 * `klamm.expected.replicas`. Resolves with the number of partitions that got more. Throws
 * ConfigError if too few brokers are running.
 */
export async function addMissingReplicas(admin: Admin, options: MoveOptions = {}): Promise<number> {
  const found = await placement(admin)
  const topics = [...new Set(found.partitions.map(({ topic }) => topic))]
  const configNames = [replicaConfigs.expected]
  const resources = topics.map(name => ({ type: 'topic' as const, name, configNames }))
  const described = await admin.describeConfigs({ resources })
  const wanted = new Map(
    described.map(({ name, configs }) => [
      name,
      Number(configs.get(replicaConfigs.expected)?.value ?? 0),
    ]),
  )
  const moves = planMoreReplicas(found, wanted)
  await movePartitions(admin, moves, options)
  const { partitions, brokers } = await placement(admin)
  const short = partitions.find(({ topic, replicas }) => replicas.length < (wanted.get(topic) ?? 0))
  if (short === undefined) return moves.length
  throw new ConfigError(
    `topic ${short.topic} needs ${wanted.get(short.topic)} replicas, but the number of running ` +
      `brokers is ${brokers.length}: start more brokers, and try again`,
  )
}

/**
 * Moves all replicas off a broker, whether or not the broker is running. Throws ConfigError if too
 * few brokers would remain.
 */
export async function emptyBroker(
  admin: Admin,
  brokerId: number,
  options: MoveOptions = {},
): Promise<void> {
  checkOptions('emptyBroker', options)
  for (;;) {
    const { brokers, away, partitions } = await placement(admin, brokerId)
    if (!partitions.some(({ replicas }) => replicas.includes(brokerId))) return
    await movePartitions(admin, planMoves({ brokers, away, partitions, spread: false }), options)
  }
}

/** Removes a stopped broker from the voters and unregisters it. */
export async function forgetBroker(admin: Admin, brokerId: number): Promise<void> {
  const { voters } = await admin.describeQuorum()
  const voter = voters.find(({ replicaId }) => replicaId === brokerId)
  if (voter !== undefined) {
    await admin.removeVoter({ brokerId, directoryId: voter.replicaDirectoryId })
  }
  await admin.unregisterBroker(brokerId)
}

/** The current replica placement. The broker `leaving` is excluded as a target. */
async function placement(admin: Admin, leaving?: number) {
  const [{ brokers }, names] = await Promise.all([
    admin.describeCluster({ includeFenced: true }),
    admin.listTopics({ includeInternal: true }),
  ])
  const topics = await admin.describeTopics(names)
  const others = brokers.filter(({ brokerId }) => brokerId !== leaving)
  return {
    brokers: others
      .filter(({ isFenced }) => !isFenced)
      .map(({ brokerId, rack }) => ({ id: brokerId, zone: rack })),
    away: new Set(others.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId)),
    partitions: topics.flatMap(({ topic, partitions }): PlacedPartition[] =>
      partitions.map(({ replicas }, partition) => ({ topic, partition, replicas })),
    ),
  }
}

/**
 * Reassigns partitions, waits for the reassignments to complete, and then elects the preferred
 * leaders. Throws ConfigError if a reassignment is cancelled, and KafkaError if the cluster fails
 * to report the outcome. A user who may not describe a topic gets a process warning.
 *
 * A partition without a leader cannot be copied to new replicas. If there are such partitions, this
 * function moves all the others first and then throws ConfigError.
 */
export async function movePartitions(
  admin: Admin,
  moves: readonly PlacedPartition[],
  options: MoveOptions = {},
): Promise<void> {
  checkOptions('movePartitions', options)
  const stuck = await withoutLeader(admin, moves)
  const isStuck = new Set(stuck)
  await moveOnlinePartitions(
    admin,
    moves.filter(move => !isStuck.has(move)),
    options,
  )
  if (stuck.length === 0) return
  const names = stuck.slice(0, 5).map(({ topic, partition }) => `${topic}-${partition}`)
  const more = stuck.length > names.length ? ` and ${stuck.length - names.length} more` : ''
  throw new ConfigError(
    `${names.join(', ')}${more} could not be reassigned: all their replicas are offline. ` +
      'Start a broker that has a replica, or delete the topics',
  )
}

async function withoutLeader(
  admin: Admin,
  moves: readonly PlacedPartition[],
): Promise<readonly PlacedPartition[]> {
  const { found } = await partitionsOf(admin, moves)
  return moves.filter(({ topic, partition }) => found.get(topic)?.[partition]?.leaderId === -1)
}

/** By topic. One that cannot be described has no partitions, and an error unless it is deleted. */
async function partitionsOf(admin: Admin, moves: readonly PlacedPartition[]) {
  const names = [...new Set(moves.map(({ topic }) => topic))]
  const topics = await admin.describeTopics(names, { failures: 'return' })
  const errors = topics.flatMap(({ error }) => error ?? [])
  return {
    found: new Map(topics.map(({ key, value }) => [key, value?.partitions ?? []])),
    errors: errors.filter(({ code }) => code !== 'UNKNOWN_TOPIC_OR_PARTITION'),
  }
}

async function moveOnlinePartitions(
  admin: Admin,
  moves: readonly PlacedPartition[],
  { onMoved, throttle }: MoveOptions,
): Promise<void> {
  if (moves.length === 0) return
  await using _throttle =
    throttle === undefined ? undefined : await throttleMoves(admin, moves, throttle)
  for (let i = 0; i < moves.length; i += maxConcurrentMoves) {
    const some = moves.slice(i, i + maxConcurrentMoves)
    await admin.alterPartitionReassignments(some)
    for (;;) {
      const left = (await admin.listPartitionReassignments(some)).length
      onMoved?.(i + some.length - left, moves.length)
      if (left === 0) break
      await nodeClock.sleep(pollMs)
    }
    await throwIfCancelled(admin, some)
  }
  // Ignore failed elections: if a preferred leader cannot lead yet, it is elected automatically
  // later.
  await admin.electLeaders({ partitions: moves }, { failures: 'return' })
}

/** The controller reports that the moves have ended, but the broker that is asked may be behind. */
async function throwIfCancelled(admin: Admin, moves: readonly PlacedPartition[]): Promise<void> {
  const endMs = nodeClock.monotonicMs() + metadataLagMs
  for (;;) {
    const missed = await firstMissed(admin, moves)
    if (missed === undefined) return
    if (nodeClock.monotonicMs() >= endMs) {
      const { topic, partition, replicas } = missed
      throw new ConfigError(
        `the reassignment of ${topic}-${partition} was cancelled: ` +
          `its replicas are on brokers ${replicas}`,
      )
    }
    await nodeClock.sleep(pollMs)
  }
}

/** The current placement of the first partition that is not where its move should have put it. */
async function firstMissed(
  admin: Admin,
  moves: readonly PlacedPartition[],
): Promise<PlacedPartition | undefined> {
  const { found: topics, errors } = await partitionsOf(admin, moves)
  // Moving needs only Alter on the cluster.
  for (const error of errors) if (error.code !== 'TOPIC_AUTHORIZATION_FAILED') throw error
  for (const { topic, partition, replicas } of moves) {
    // Skip topics that were deleted in the meantime.
    const found = topics.get(topic)?.[partition]
    if (found === undefined || `${found.replicas}` === `${replicas}`) continue
    return { topic, partition, replicas: found.replicas }
  }
  if (errors[0] !== undefined) {
    const problem = 'a reassignment has ended, but may have been cancelled'
    const message = `${problem}; checking that needs Describe on its topic: ${errors[0].message}`
    process.emitWarning(message, { code: 'KLAMM_REASSIGNMENT' })
  }
  return undefined
}
