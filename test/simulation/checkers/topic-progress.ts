// What a group without `fromBeginning` has read of one topic, and the rules for where it starts.
//
// REP-15 a re-created topic is read from its beginning: no offset of the deleted one applies
// GRP-9  a partition added after the group has joined is read from its beginning, and no record
//        from before the group joined is read

import { demand } from '../violation.ts'

export class TopicProgress {
  readonly topicId: string
  /** The highest partition count seen so far. */
  partitionCount: number
  hasDelivered = false
  readonly #rule: 'REP-15' | 'GRP-9'
  /** The offset after the last acknowledged record, by partition. */
  readonly #acked = new Map<number, number>()
  #old: ReadonlyMap<number, number> = new Map()
  readonly #delivered = new Map<number, number>()

  constructor(topicId: string, isRecreated: boolean, partitionCount: number) {
    this.topicId = topicId
    this.partitionCount = partitionCount
    this.#rule = isRecreated ? 'REP-15' : 'GRP-9'
  }

  /** Whether the group has read every acknowledged record. */
  get isRead(): boolean {
    return [...this.#acked].every(([partition, end]) => this.#next(partition) >= end)
  }

  ackedEnd(partition: number): number {
    return this.#acked.get(partition) ?? 0
  }

  acked(partition: number, offset: number): void {
    this.#acked.set(partition, Math.max(this.ackedEnd(partition), offset + 1))
  }

  /** The group is about to join: the records acknowledged so far are old. */
  subscribed(): void {
    this.#old = new Map(this.#acked)
  }

  delivered(member: string, partition: number, offset: number): void {
    const where = `${member} reads offset ${offset} of partition ${partition} of ${this.topicId}`
    const next = this.#next(partition)
    demand(
      'GRP-9',
      offset >= (this.#old.get(partition) ?? 0),
      () => `${where}, which predates the subscription`,
    )
    demand(this.#rule, offset <= next, () => `${where}; ${next} was skipped`)
    this.#delivered.set(partition, Math.max(next, offset + 1))
    this.hasDelivered = true
  }

  mustBeRead(): void {
    for (const [partition, end] of this.#acked) {
      const next = this.#next(partition)
      demand(this.#rule, next >= end, () => {
        return `partition ${partition} of ${this.topicId} was read up to ${next} of ${end}`
      })
    }
  }

  #next(partition: number): number {
    return this.#delivered.get(partition) ?? this.#old.get(partition) ?? 0
  }
}
