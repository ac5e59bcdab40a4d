// Routes requests for partitions to their leaders, which are looked up in the metadata cache.

import { errorNameOf, isInvalidMetadata } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { TopicInfo } from '../metadata/topic-info.ts'
import { isItemError, requestEach, unique } from './results.ts'
import type { Deadline } from './retry-loop.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Sends each leader one request for its partitions, and invalidates metadata that proves stale. */
export async function requestLeaders<K extends TopicPartition, T>(
  core: ClientCore,
  partitions: readonly K[],
  deadline: Deadline,
  ask: (brokerId: number, share: readonly K[]) => Promise<ReadonlyMap<K, T | KafkaError>>,
): Promise<Map<K, T | KafkaError>> {
  const leaders = await leadersOf(core, partitions, deadline)
  const withLeader: K[] = []
  const results = new Map<K, T | KafkaError>()
  for (const [partition, leader] of leaders) {
    if (KafkaError.is(leader)) results.set(partition, leader)
    else withLeader.push(partition)
  }
  const shares = Map.groupBy(withLeader, partition => leaders.get(partition) as number)
  const invalidate = (share: readonly K[]): void => {
    for (const topic of unique(share.map(each => each.topic))) core.metadata.invalidate(topic)
  }
  const answers = await requestEach(shares, ask, invalidate)
  for (const [partition, answer] of answers) {
    if (KafkaError.is(answer) && isLeaderError(answer)) invalidate([partition])
    results.set(partition, answer)
  }
  return results
}

async function leadersOf<K extends TopicPartition>(
  core: ClientCore,
  partitions: readonly K[],
  { limits }: Deadline,
): Promise<Map<K, number | KafkaError>> {
  const names = unique(partitions.map(({ topic }) => topic))
  const known = new Map<string, TopicInfo | KafkaError>()
  const learn = async (name: string): Promise<void> => {
    try {
      known.set(name, await core.metadata.topic(name, limits()))
    } catch (error) {
      if (!isItemError(error)) throw error
      known.set(name, error)
    }
  }
  await Promise.all(names.map(learn))
  const leaders = new Map<K, number | KafkaError>()
  for (const each of partitions) {
    const topic = known.get(each.topic)
    if (topic === undefined || KafkaError.is(topic)) {
      leaders.set(each, topic ?? unknownPartitionError(each))
      continue
    }
    const leaderId = topic.partitions[each.partition]?.leaderId
    if (leaderId === undefined || leaderId === -1) core.metadata.invalidate(each.topic)
    leaders.set(
      each,
      leaderId === -1 ? noLeaderError(each) : (leaderId ?? unknownPartitionError(each)),
    )
  }
  return leaders
}

/** Whether the error suggests that the partition's cached metadata is stale. */
function isLeaderError({ errno }: KafkaError): boolean {
  if (errno === undefined) return false
  const name = errorNameOf(errno)
  return isInvalidMetadata(name) || name === 'OFFSET_NOT_AVAILABLE'
}

function unknownPartitionError({ topic, partition }: TopicPartition): KafkaError {
  const message = `${topic} has no partition ${partition}`
  return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic, partition })
}

function noLeaderError({ topic, partition }: TopicPartition): KafkaError {
  const message = `${topic}-${partition} has no leader`
  return new KafkaError('LEADER_NOT_AVAILABLE', message, { topic, partition })
}
