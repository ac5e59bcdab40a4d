// The subscriptions and the client-side assignors of simulated classic members, for topic `t`.

import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from '@klamm/protocol'
import type { JoinedMember } from '../../group/core/types.ts'

/** A cache, because the checkers read the same assignments after every event. */
const decoded = new WeakMap<Uint8Array, readonly number[]>()

export function partitionsOf(bytes: Uint8Array): readonly number[] {
  if (bytes.length === 0) return []
  const partitions =
    decoded.get(bytes) ?? decodeAssignment(bytes).assignedPartitions[0]?.partitions ?? []
  decoded.set(bytes, partitions)
  return partitions
}

/** A subscription that lists the member's owned partitions and their generation. */
export function claim(generationId: number, owned: Iterable<number>): Uint8Array {
  const ownedPartitions = [{ topic: 't', partitions: [...owned] }]
  const empty = { userData: null, rackId: null }
  return encodeSubscription({ topics: ['t'], ownedPartitions, generationId, ...empty })
}

function claimOf(metadata: Uint8Array): { generationId: number; owned: readonly number[] } {
  const { generationId, ownedPartitions } = decodeSubscription(metadata)
  return { generationId, owned: ownedPartitions[0]?.partitions ?? [] }
}

function bytesOf(partitions: readonly number[]): Uint8Array {
  return encodeAssignment({ assignedPartitions: [{ topic: 't', partitions }], userData: null })
}

/** Assigns all partitions in one rebalance, because eager members revoke before they join. */
export function assignEagerly(
  members: readonly JoinedMember[],
  partitionCount: number,
): ReadonlyMap<string, Uint8Array> {
  const shares = members.map(({ memberId }) => ({ memberId, partitions: [] as number[] }))
  for (let partition = 0; partition < partitionCount; partition++) {
    shares[partition % shares.length]?.partitions.push(partition)
  }
  return new Map(shares.map(({ memberId, partitions }) => [memberId, bytesOf(partitions)]))
}

/**
 * Each member keeps its partitions up to its fair share. Unowned partitions go to the members with
 * the fewest. A partition that must be revoked stays unassigned in this rebalance (KIP-429). If two
 * members claim a partition, the one with the later generation owns it.
 */
export function assignCooperatively(
  members: readonly JoinedMember[],
  partitionCount: number,
): ReadonlyMap<string, Uint8Array> {
  const owners = new Map<number, { memberId: string; generationId: number }>()
  for (const { memberId, metadata } of members) {
    const { generationId, owned } = claimOf(metadata)
    for (const partition of owned) {
      const other = owners.get(partition)
      if (other !== undefined && other.generationId >= generationId) continue
      owners.set(partition, { memberId, generationId })
    }
  }
  const shares = members.map(({ memberId }) => {
    const owned = [...owners].filter(([, owner]) => owner.memberId === memberId)
    return { memberId, kept: owned.map(([partition]) => partition) }
  })
  shares.sort((a, b) => b.kept.length - a.kept.length)
  shares.forEach(({ kept }, i) => {
    const extra = i < partitionCount % shares.length ? 1 : 0
    kept.splice(Math.floor(partitionCount / shares.length) + extra)
  })
  for (let partition = 0; partition < partitionCount; partition++) {
    if (owners.has(partition)) continue
    const poorest = shares.reduce((a, b) => (b.kept.length < a.kept.length ? b : a))
    poorest.kept.push(partition)
  }
  return new Map(shares.map(({ memberId, kept }) => [memberId, bytesOf(kept)]))
}
