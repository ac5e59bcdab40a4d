// DeleteTopics and CreatePartitions.

import type { Random } from '@klamm/base'
import { brokerValue } from '../../config/effective.ts'
import { isTrue, nameOf } from '../../config/topic-config.ts'
import { dataBrokerIds, pinRecords } from '../autopilot/requests.ts'
import { regularReplicas } from '../autopilot/standby-marks.ts'
import { partitionBytes } from '../image/image-bytes.ts'
import type { TopicImage } from '../image/topics.ts'
import type { MetadataRecord, TopicId } from '../records/records.ts'
import { storeRoleOf } from '../store-topics.ts'
import {
  type Assignment,
  automaticAssignment,
  newPartition,
  validateManualAssignment,
} from './assignments.ts'
import { problemWithConcurrency } from './queue-configs.ts'
import { ReplicaBudget } from './replica-limits.ts'
import { isSchemaStore, schemaStoreAdvice } from './schema-store.ts'
import {
  type Admit,
  admitAll,
  type ControllerState,
  layersOf,
  mutationQuotaExceeded,
  noError,
  refused,
  repeated,
} from './state.ts'
import { isInternalTopic } from './topic-names.ts'
import type {
  CreatedPartitions,
  CreatePartitionsRequest,
  DeletedTopic,
  ItemResult,
  MorePartitions,
  Outcome,
  TopicReference,
} from './types.ts'

/** One result per requested topic, in order. Results for deleted topics have both name and id. */
export function deleteTopics(
  state: ControllerState,
  references: readonly TopicReference[],
  admit: Admit,
): Outcome<readonly DeletedTopic[]> {
  if (!isTrue(brokerValue('delete.topic.enable', layersOf(state)))) {
    const result = refused('TOPIC_DELETION_DISABLED', 'Topic deletion is disabled.')
    return { records: [], reply: references.map(reference => ({ ...reference, ...result })) }
  }
  const found = references.map(reference => find(state, reference))
  const counts = new Map<TopicId, number>()
  for (const topic of found) {
    if (topic !== undefined) counts.set(topic.id, (counts.get(topic.id) ?? 0) + 1)
  }
  const records: MetadataRecord[] = []
  const reply = references.map((reference, index): DeletedTopic => {
    const topic = found[index]
    if ((reference.name === undefined) === (reference.topicId === undefined)) {
      return {
        ...reference,
        ...refused('INVALID_REQUEST', 'Exactly one of topic name and id must be set.'),
      }
    }
    if (topic === undefined) return { ...reference, ...unknownTopic(reference) }
    const named = { name: topic.name, topicId: topic.id }
    if ((counts.get(topic.id) ?? 0) > 1) {
      return { ...named, ...refused('INVALID_REQUEST', 'Duplicate topic in request.') }
    }
    if (isSchemaStore(state.image, topic.name)) {
      return { ...named, ...refused('POLICY_VIOLATION', schemaStoreAdvice) }
    }
    if (!admit(topic.partitions.length)) return { ...named, ...mutationQuotaExceeded }
    records.push({ kind: 'removeTopic', topicId: topic.id })
    return { ...named, ...noError }
  })
  return { records, reply }
}

/** One result per topic, in order, including rejected ones. */
export function createPartitions(
  state: ControllerState,
  request: CreatePartitionsRequest,
  random: Random,
  admit: Admit,
): Outcome<readonly CreatedPartitions[]> {
  const records: MetadataRecord[] = []
  const replicaBudget = new ReplicaBudget(state)
  const twice = repeated(request.topics.map(({ name }) => name))
  const isAdmitted = request.validateOnly ? admitAll : admit
  const reply = request.topics.map(topic => {
    const result = twice.has(topic.name)
      ? refused('INVALID_REQUEST', 'Duplicate topic name.')
      : addPartitions(state, topic, replicaBudget, records, random, isAdmitted)
    return { name: topic.name, ...result }
  })
  return { records: request.validateOnly ? [] : records, reply }
}

function addPartitions(
  state: ControllerState,
  more: MorePartitions,
  replicaBudget: ReplicaBudget,
  records: MetadataRecord[],
  random: Random,
  admit: Admit,
): ItemResult {
  const topic = state.image.topics.byName(more.name)
  if (topic === undefined) {
    return refused('UNKNOWN_TOPIC_OR_PARTITION', 'This server does not host this topic-partition.')
  }
  const first = topic.partitions.length
  const added = more.partitionCount - first
  const problem = problemWithCount(state, topic, more.partitionCount)
  if (problem !== undefined) return problem
  if (isTrue(state.image.configs.of('topic', topic.name).get('klamm.queue.bullmq'))) {
    const message = 'A BullMQ queue has one partition, because its workers read no other.'
    return refused('POLICY_VIOLATION', message)
  }
  if (keepsState(state, topic.name)) {
    const message =
      'A queue with state cannot get more partitions, because its keys would move away from ' +
      'their state. Create a new queue with more partitions.'
    return refused('POLICY_VIOLATION', message)
  }
  if (storeRoleOf(state.image, topic.name, topic.name) === 'store') {
    const group = state.image.configs.of('group', topic.name)
    const problem = problemWithConcurrency(group, first + added)
    if (problem !== undefined) return refused('POLICY_VIOLATION', problem)
  }
  if (more.assignments !== undefined && more.assignments.length !== added) {
    const message =
      `The number of replica assignments must equal the number of added partitions (${added}), ` +
      `got ${more.assignments.length}.`
    return refused('INVALID_REPLICA_ASSIGNMENT', message)
  }
  const assignment = assign(state, topic, more, added, random)
  if (assignment.kind === 'refused') return assignment.result
  if (records.length + added > state.options.maxRecordsPerOperation) {
    return refused('POLICY_VIOLATION', 'Excessively large number of partitions per request.')
  }
  const overfull = replicaBudget.take(assignment.replicas, {
    metadataBytes: added * partitionBytes,
  })
  if (overfull !== undefined) return overfull
  if (!admit(added)) return mutationQuotaExceeded
  const configs = state.image.configs.of('topic', topic.name)
  assignment.replicas.forEach((ids, index) => {
    records.push(newPartition(state, { id: topic.id, configs }, first + index, ids))
  })
  const [placed] = more.assignments ?? []
  if (placed !== undefined) records.push(...pinRecords(state, topic.name, placed.length))
  return noError
}

function problemWithCount(
  state: ControllerState,
  topic: TopicImage,
  partitionCount: number,
): ItemResult | undefined {
  const present = topic.partitions.length
  if (partitionCount === present) {
    return refused('INVALID_PARTITIONS', `Topic already has ${present} partition(s).`)
  }
  if (partitionCount < present) {
    const message =
      `The topic ${topic.name} currently has ${present} partition(s); ` +
      `${partitionCount} would not be an increase.`
    return refused('INVALID_PARTITIONS', message)
  }
  if (isSchemaStore(state.image, topic.name))
    return refused('INVALID_PARTITIONS', schemaStoreAdvice)
  if (isInternalTopic(topic.name)) {
    // The partition count of an internal topic must not change. For example, the __consumer_offsets
    // partition that stores a group is derived from the group id and the partition count.
    const message =
      `The number of partitions of the internal topic ${topic.name} cannot be changed: ` +
      'existing keys would map to different partitions.'
    return refused('INVALID_PARTITIONS', message)
  }
  const { maxPartitionsPerTopic } = state.options
  if (partitionCount > maxPartitionsPerTopic) {
    const message = `A topic must have at most ${maxPartitionsPerTopic} partitions, got ${partitionCount}.`
    return refused('INVALID_PARTITIONS', message)
  }
  return undefined
}

function assign(
  state: ControllerState,
  topic: TopicImage,
  more: MorePartitions,
  added: number,
  random: Random,
): Assignment {
  const existing = topic.partitions.map((_, index) => regularReplicas(state.image, topic, index))
  const present = existing[0]?.length ?? 1
  if (more.assignments !== undefined)
    return validateManualAssignment(state, more.assignments, present)
  const replicationFactor = Math.min(present, dataBrokerIds(state)?.length || present)
  return automaticAssignment(state, { partitionCount: added, replicationFactor, existing }, random)
}

function find(state: ControllerState, reference: TopicReference): TopicImage | undefined {
  const { topics } = state.image
  if (reference.topicId !== undefined) return topics.byId(reference.topicId)
  return reference.name === undefined ? undefined : topics.byName(reference.name)
}

function unknownTopic(reference: TopicReference): ItemResult {
  return reference.topicId === undefined
    ? refused('UNKNOWN_TOPIC_OR_PARTITION', 'This server does not host this topic-partition.')
    : refused('UNKNOWN_TOPIC_ID', 'This server does not host this topic ID.')
}

function keepsState({ image }: ControllerState, topic: string): boolean {
  const group = nameOf(image.configs.of('topic', topic).get('klamm.queue.group'))
  return group !== undefined && isTrue(image.configs.of('group', group).get('klamm.state'))
}
