// The state of one share group. The log holds the group's members and its subscribed topics, but no
// assignments. Every coordinator computes the same assignments from the members and the topics.

import { assert } from '@klamm/base'
import { namesBytes } from '../consumer/group.ts'
import type { DescribedPartitions } from '../consumer/types.ts'
import { memberTimersBytes } from '../group-bytes.ts'
import { sharedPartitions } from './assignor.ts'
import type { ShareGroupEpoch, ShareGroupRecord, ShareMember } from './types.ts'

/** Approximate memory used by a member, excluding its strings. */
const overheadBytes = 1_536

/** The same for an entry of `ShareGroupEpoch.topics`. */
const keptTopicBytes = 160

const noEpoch: ShareGroupEpoch = { epoch: 0, wallMs: 0, topics: new Map() }

/**
 * The state of one share group, built from its log records.
 *
 * `replay` must accept records out of order. Suppose that record B depends on record A, and that A
 * is written again after B. Compaction then removes the first A, so `replay` sees B before A.
 */
export class ShareGroup {
  readonly groupId: string
  readonly #members = new Map<string, ShareMember>()
  #epoch = noEpoch
  #membersBytes = 0
  /** A cache: the ids of each topic's subscribers, sorted. */
  #subscribers: Map<string, string[]> | undefined

  constructor(groupId: string) {
    this.groupId = groupId
  }

  get members(): ReadonlyMap<string, ShareMember> {
    return this.#members
  }

  get epoch(): ShareGroupEpoch {
    return this.#epoch
  }

  get state(): 'Empty' | 'Stable' {
    return this.#members.size === 0 ? 'Empty' : 'Stable'
  }

  /** Whether the log has no record of the group. */
  get isDeleted(): boolean {
    return this.#epoch === noEpoch && this.#members.size === 0
  }

  /** Approximate memory used by the members. */
  get bytes(): number {
    return this.#membersBytes + memberTimersBytes(this.groupId, this.#members.size)
  }

  /** Approximate memory used by the topics that a group without members keeps. */
  get keptBytes(): number {
    const { topics } = this.#epoch
    return this.#members.size > 0 ? 0 : namesBytes(topics.keys()) + topics.size * keptTopicBytes
  }

  replay(record: ShareGroupRecord): void {
    if (record.kind === 'shareEpoch') {
      this.#epoch = record.value ?? noEpoch
      return
    }
    const { memberId, value } = record
    this.#membersBytes +=
      shareMemberBytes(memberId, value) - shareMemberBytes(memberId, this.#members.get(memberId))
    if (value === undefined) this.#members.delete(memberId)
    else this.#members.set(memberId, value)
    this.#subscribers = undefined
  }

  /** Returns a copy of the group with `records` applied. The original group is unchanged. */
  after(records: readonly ShareGroupRecord[]): ShareGroup {
    const next = new ShareGroup(this.groupId)
    for (const [memberId, member] of this.#members) next.#members.set(memberId, member)
    next.#epoch = this.#epoch
    next.#membersBytes = this.#membersBytes
    for (const record of records) next.replay(record)
    return next
  }

  /** Maps each topic name to the sorted ids of the members that subscribe to that topic. */
  subscribers(): ReadonlyMap<string, readonly string[]> {
    if (this.#subscribers !== undefined) return this.#subscribers
    const subscribers = new Map<string, string[]>()
    for (const memberId of [...this.#members.keys()].sort()) {
      for (const name of this.#members.get(memberId)?.topics ?? []) {
        const ids = subscribers.get(name)
        if (ids === undefined) subscribers.set(name, [memberId])
        else ids.push(memberId)
      }
    }
    this.#subscribers = subscribers
    return subscribers
  }

  assignmentOf(memberId: string): DescribedPartitions[] {
    return [...(this.#members.get(memberId)?.topics ?? [])].flatMap(topicName => {
      const { topicId, partitionCount = 0 } = this.#epoch.topics.get(topicName) ?? {}
      if (topicId === undefined) return []
      const ids = this.subscribers().get(topicName) ?? []
      const partitions = sharedPartitions(partitionCount, ids.length, ids.indexOf(memberId))
      return [{ topicId, topicName, partitions }]
    })
  }

  /** Throws InvariantError if an invariant is violated. */
  check(): void {
    const { topics } = this.#epoch
    const names = [...this.subscribers().keys()]
    const isComplete = names.length === topics.size && names.every(name => topics.has(name))
    const isRight = isComplete || this.#members.size === 0
    assert(isRight, 'the stored topic list of the share group differs from its subscriptions')
  }
}

/**
 * Approximate memory used by a member. Each topic name is counted twice, because the group also
 * stores its own list of all subscribed topics (in `ShareGroupEpoch`).
 */
export function shareMemberBytes(memberId: string, member: ShareMember | undefined): number {
  if (member === undefined) return 0
  const { rackId = '', clientId, topics } = member
  return overheadBytes + namesBytes([memberId, rackId, clientId]) + 2 * namesBytes(topics)
}
