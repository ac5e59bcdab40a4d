// Builds the ShareFetch and ShareAcknowledge requests that a share session has planned.

import {
  type AcknowledgementBatch,
  acknowledgeTypes,
  type ShareAcknowledgeRequest,
  type ShareFetchRequest,
  shareAcquireModes,
} from '@klamm/protocol'
import type { SharePartitionId } from './core/acquisition.ts'
import type { AcknowledgedRange } from './core/partition-locks.ts'
import type { AcknowledgePlan, FetchPlan } from './core/share-session.ts'

export interface Member {
  readonly groupId: string
  readonly memberId: string
  /** Whether the brokers understand Klamm's tagged fields. */
  readonly isKlamm: boolean
}

export function fetchRequest<M>(
  { groupId, memberId, isKlamm }: Member,
  plan: FetchPlan<M>,
  maxBytes: number,
  maxSuspicion: number,
): ShareFetchRequest {
  return {
    groupId,
    memberId,
    shareSessionEpoch: plan.epoch,
    maxWaitMs: plan.maxWaitMs,
    minBytes: 1,
    maxBytes,
    maxRecords: plan.maxRecords,
    batchSize: plan.maxRecords,
    shareAcquireMode: shareAcquireModes.recordLimit,
    isRenewAck: false,
    topics: byTopic(
      plan.added.map(id => [id, { partitionIndex: id.partition, acknowledgementBatches: [] }]),
    ),
    forgottenTopicsData: byTopic(plan.forgotten.map(id => [id, id.partition])),
    klammMaxSuspicion: isKlamm ? maxSuspicion : -1,
  }
}

export function acknowledgeRequest<M>(
  { groupId, memberId, isKlamm }: Member,
  { epoch, partitions }: AcknowledgePlan<M>,
): ShareAcknowledgeRequest {
  return {
    groupId,
    memberId,
    shareSessionEpoch: epoch,
    isRenewAck: partitions.some(({ ranges }) => ranges.some(isRenewal)),
    topics: byTopic(
      partitions.map(({ locks: { id }, ranges }) => {
        const acknowledgementBatches = ranges.map(range => batchOf(range, isKlamm))
        return [id, { partitionIndex: id.partition, acknowledgementBatches }]
      }),
    ),
  }
}

function isRenewal({ acknowledgement }: AcknowledgedRange): boolean {
  return acknowledgement.type === 'renew'
}

function batchOf(range: AcknowledgedRange, isKlamm: boolean): AcknowledgementBatch {
  const {
    type,
    error = null,
    notAttempted = false,
    needsDeadLetter = false,
  } = range.acknowledgement
  return {
    firstOffset: range.firstOffset,
    lastOffset: range.lastOffset,
    acknowledgeTypes: [acknowledgeTypes[type]],
    klammError: isKlamm ? error : null,
    klammNotAttempted: isKlamm && notAttempted,
    klammNeedsDeadLetter: isKlamm && needsDeadLetter,
  }
}

function byTopic<T>(
  items: readonly (readonly [SharePartitionId, T])[],
): { topicId: string; partitions: T[] }[] {
  if (items.length === 0) return []
  const topics = new Map<string, { topicId: string; partitions: T[] }>()
  for (const [{ topicId }, item] of items) {
    const topic = topics.get(topicId)
    if (topic === undefined) topics.set(topicId, { topicId, partitions: [item] })
    else topic.partitions.push(item)
  }
  return [...topics.values()]
}
