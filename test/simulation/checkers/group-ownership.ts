// GRP-2 across members: no two current members of a group hold a partition at the same time, under
// either group protocol and during a migration. Ownership is taken from each consumer's events, and
// membership from the committed records of __consumer_offsets. A consumer that was removed from the
// group may hold partitions until it detects the removal.

import { staticLeaveEpoch } from '../../../packages/broker/src/coordinator/group/core/consumer/types.ts'
import { groupCodec } from '../../../packages/broker/src/coordinator/group/group-codec.ts'
import { demand } from '../violation.ts'
import type { CommittedBatch } from './committed-log.ts'

export class GroupOwnership {
  readonly #groupId: string
  readonly #logs: () => readonly (readonly CommittedBatch[])[]
  /** The number of batches read so far, by partition of __consumer_offsets. */
  readonly #readCounts: number[] = []
  #classicMembers: ReadonlySet<string> = new Set()
  readonly #consumerMembers = new Set<string>()
  /** Partition → the id of its holder, which has been a member ever since it took the partition. */
  readonly #holders = new Map<number, string>()

  constructor(groupId: string, logs: () => readonly (readonly CommittedBatch[])[]) {
    this.#groupId = groupId
    this.#logs = logs
  }

  acquired(memberId: string, partition: number): void {
    this.#readLogs()
    if (!this.#isMember(memberId)) return
    const holder = this.#holders.get(partition)
    demand('GRP-2', holder === undefined, () => {
      return `${memberId} takes partition ${partition}, which the member ${holder} still holds`
    })
    this.#holders.set(partition, memberId)
  }

  released(memberId: string, partition: number): void {
    if (this.#holders.get(partition) === memberId) this.#holders.delete(partition)
  }

  #isMember(memberId: string): boolean {
    return this.#classicMembers.has(memberId) || this.#consumerMembers.has(memberId)
  }

  #readLogs(): void {
    for (const [index, batches] of this.#logs().entries()) {
      for (const batch of batches.slice(this.#readCounts[index] ?? 0)) this.#read(batch)
      this.#readCounts[index] = batches.length
    }
  }

  /** A protocol conversion is written as one batch, so no member appears to leave during it. */
  #read({ bytes }: CommittedBatch): void {
    for (const record of groupCodec.decodeBatch(bytes)) {
      if (!('groupId' in record) || record.groupId !== this.#groupId) continue
      if (record.kind === 'groupTombstone') this.#classicMembers = new Set()
      else if (record.kind === 'groupMetadata') {
        const present = record.members.filter(({ sessionTimeoutMs }) => sessionTimeoutMs > 0)
        this.#classicMembers = new Set(present.map(({ memberId }) => memberId))
      } else if (record.kind === 'memberMetadata') {
        if (record.value === undefined) this.#consumerMembers.delete(record.memberId)
        else this.#consumerMembers.add(record.memberId)
      } else if (record.kind === 'memberAssignment' && record.value?.epoch === staticLeaveEpoch) {
        // A static member that has closed stays in the group, but no longer consumes.
        for (const partition of this.#holders.keys()) this.released(record.memberId, partition)
      }
    }
    for (const [partition, holder] of this.#holders) {
      if (!this.#isMember(holder)) this.#holders.delete(partition)
    }
  }
}
