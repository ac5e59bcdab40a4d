// Partition reassignment (KIP-455): new replicas are added first, and old ones are removed once all
// new ones are in sync. That last step is implemented in partition-change.ts.

import { pinRecords } from '../autopilot/requests.ts'
import { markName, markRecords } from '../autopilot/standby-marks.ts'
import { isReassigning, type PartitionImage } from '../image/partition.ts'
import type { TopicImage } from '../image/topics.ts'
import type { MetadataRecord, PartitionChangeRecord } from '../records/records.ts'
import { changePartition, type PartitionTarget } from './partition-change.ts'
import { ReplicaBudget } from './replica-limits.ts'
import { type ControllerState, ElectionConfigs, noError, refused } from './state.ts'
import type { ItemResult, Outcome, ReassignedPartition, Reassignment } from './types.ts'

/** One result per partition, in order. */
export function alterPartitionReassignments(
  state: ControllerState,
  reassignments: readonly Reassignment[],
  mayChangeReplicaCount: boolean,
): Outcome<readonly ReassignedPartition[]> {
  const configs = new ElectionConfigs(state)
  const records: MetadataRecord[] = []
  const replicaBudget = new ReplicaBudget(state)
  const seen = new Set<string>()
  /** By topic, the fewest replicas that the request gives a partition. */
  const placed = new Map<string, number>()
  const reply = reassignments.map((reassignment): ReassignedPartition => {
    const { topicName, partitionIndex } = reassignment
    const key = `${topicName}/${partitionIndex}`
    const result = seen.has(key)
      ? refused('INVALID_REQUEST', 'Duplicate partition in request.')
      : (problemWithCount(state, reassignment, mayChangeReplicaCount) ??
        reassign(state, reassignment, { configs, replicaBudget }, records))
    seen.add(key)
    const count = result.error === 'NONE' ? reassignment.replicas?.length : undefined
    if (count !== undefined) placed.set(topicName, Math.min(count, placed.get(topicName) ?? count))
    return { topicName, partitionIndex, ...result }
  })
  const pins = [...placed].flatMap(([name, count]) => pinRecords(state, name, count))
  return { records: [...records, ...pins], reply }
}

/** Rejects a change of the replication factor unless the request allows it (KIP-860). */
function problemWithCount(
  { image }: ControllerState,
  { topicName, partitionIndex, replicas }: Reassignment,
  mayChange: boolean,
): ItemResult | undefined {
  const partition = image.topics.byName(topicName)?.partitions[partitionIndex]
  if (mayChange || partition === undefined || replicas === undefined) return undefined
  const count = partition.replicas.length - partition.removingReplicas.length
  if (count === replicas.length) return undefined
  const message =
    `The replication factor would change from ${count} to ${replicas.length}, ` +
    'which the request does not allow.'
  return refused('INVALID_REPLICATION_FACTOR', message)
}

function reassign(
  state: ControllerState,
  { topicName, partitionIndex, replicas }: Reassignment,
  {
    configs,
    replicaBudget,
  }: { readonly configs: ElectionConfigs; readonly replicaBudget: ReplicaBudget },
  records: MetadataRecord[],
): ItemResult {
  const topic = state.image.topics.byName(topicName)
  const partition = topic?.partitions[partitionIndex]
  if (topic === undefined || partition === undefined) {
    return refused('UNKNOWN_TOPIC_OR_PARTITION', 'This server does not host this topic-partition.')
  }
  if (replicas === undefined) return cancel(state, topic, partitionIndex, configs, records)
  const problem = problemWithReplicas(state, replicas)
  if (problem !== undefined) return problem
  const target = targetFor(partition, replicas)
  if (removesAllUpToDateReplicas(partition, target.replicas)) return noInSyncReplicaLeft
  const overfull = replicaBudget.take([replicas.filter(id => !partition.replicas.includes(id))])
  if (overfull !== undefined) return overfull
  const record = reassignmentRecord(state, topic, partitionIndex, target, configs)
  if (record !== undefined) records.push(record)
  // The replicas that a user names are regular ones, also where the autopilot had a standby
  // replica.
  records.push(...markRecords(state.image, markName(topic, partitionIndex), []))
  return noError
}

/**
 * Computes the replica lists at the start of a reassignment. The requested replicas come first, so
 * the preferred leader changes immediately. The replicas that will be removed come last.
 *
 * If another reassignment is in progress, this one replaces it. A replica that the old reassignment
 * was adding is kept only if it is in `replicas`.
 */
function targetFor(partition: PartitionImage, replicas: readonly number[]) {
  const { addingReplicas } = partition
  const original = partition.replicas.filter(id => !addingReplicas.includes(id))
  const removing = original.filter(id => !replicas.includes(id))
  const next = [...replicas, ...removing]
  return {
    replicas: next,
    addingReplicas: replicas.filter(id => !original.includes(id)),
    removingReplicas: removing,
    isr: partition.isr.filter(id => next.includes(id)),
  } satisfies PartitionTarget
}

function cancel(
  state: ControllerState,
  topic: TopicImage,
  partitionIndex: number,
  configs: ElectionConfigs,
  records: MetadataRecord[],
): ItemResult {
  const partition = topic.partitions[partitionIndex]
  if (partition === undefined || !isReassigning(partition)) {
    const message = 'No partition reassignment is in progress.'
    return refused('NO_REASSIGNMENT_IN_PROGRESS', message)
  }
  const { addingReplicas } = partition
  const replicas = partition.replicas.filter(id => !addingReplicas.includes(id))
  if (removesAllUpToDateReplicas(partition, replicas)) return noInSyncReplicaLeft
  const isr = partition.isr.filter(id => replicas.includes(id))
  const target = { replicas, isr, addingReplicas: [], removingReplicas: [] }
  const record = reassignmentRecord(state, topic, partitionIndex, target, configs)
  if (record !== undefined) records.push(record)
  return noError
}

/**
 * Whether changing the replica list to `replicas` would remove every replica that has the committed
 * records. Those are the members of `isr` and `elr`. If both lists are empty, the members of
 * `lastKnownElr` count instead.
 */
function removesAllUpToDateReplicas(
  partition: PartitionImage,
  replicas: readonly number[],
): boolean {
  if (replicas.length === 0) return true
  const proven = [...partition.isr, ...partition.elr]
  const holders = proven.length > 0 ? proven : partition.lastKnownElr
  return holders.length > 0 && !holders.some(id => replicas.includes(id))
}

const noInSyncReplicaLeft = refused(
  'INVALID_REPLICA_ASSIGNMENT',
  'The change would remove all in-sync replicas of the partition.',
)

function problemWithReplicas(
  { image }: ControllerState,
  replicas: readonly number[],
): ItemResult | undefined {
  const invalid = (message: string) => refused('INVALID_REPLICA_ASSIGNMENT', message)
  if (replicas.length === 0) return invalid('The replica list must not be empty.')
  if (new Set(replicas).size < replicas.length)
    return invalid(`Replicas must be distinct, got ${replicas}.`)
  const unknown = replicas.find(id => image.cluster.broker(id) === undefined)
  return unknown === undefined ? undefined : invalid(`Broker ${unknown} is not registered.`)
}

function reassignmentRecord(
  { image }: ControllerState,
  topic: TopicImage,
  partitionIndex: number,
  target: PartitionTarget,
  configs: ElectionConfigs,
): PartitionChangeRecord | undefined {
  const partition = topic.partitions[partitionIndex]
  if (partition === undefined) return undefined
  const config = configs.of(topic.name)
  const election = config.uncleanLeaderElection ? 'unclean' : 'online'
  const mayLead = (id: number) => image.cluster.isActive(id)
  const context = { election, config, mayLead } as const
  return changePartition(topic.id, partitionIndex, partition, target, context)
}
