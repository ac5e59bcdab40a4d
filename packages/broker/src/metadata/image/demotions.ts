// The brokers that are demoted for being much slower than their peers, as the controller keeps them
// in the metadata: in a config of a broker resource that no request can name.

import type { ConfigRecord } from '../records/records.ts'
import { outvotedBrokers } from './clock-skews.ts'
import type { MetadataImage } from './image.ts'

export const demotionsResource = 'demotions'

export interface Demotion {
  readonly brokerId: number
  /** The demotion ends when the broker registers with another epoch. */
  readonly brokerEpoch?: number
  /** `cpu` includes a process that responds to no broker, which may also be cut off from all. */
  readonly cause: 'disk' | 'cpu' | 'link' | 'backup'
  /** For `link`, the broker at the other end. Absent if all its links are slow. */
  readonly peerId?: number
  /** The controller's wall time at the demotion, only for display. */
  readonly sinceMs: number
  /** For how long the broker must keep up with its peers before it returns. */
  readonly probationMs: number
  /** True while another broker is about to stop, or a user's replica.lag.time.max.ms runs. */
  readonly mayBeInSync?: boolean
  /** True once it has been slow for so long, or so often, that a standby should replace it. */
  readonly isLasting?: boolean
  /** True while it is not fenced yet, and a majority gets no response from it. */
  readonly isSilent?: boolean
  /** Set once the broker has returned. The entry stays for a while, to recognize a relapse. */
  readonly hasReturned?: boolean
}

/** A demotion never leaves a record on a single disk, even if min.insync.replicas allows it. */
export const leastCopies = 2

const none: readonly Demotion[] = []

/** Images share the values until they change, so each version is parsed once. */
const parsed = new WeakMap<object, readonly Demotion[]>()

/** Oldest first, including the brokers that have returned. */
export function storedDemotions({ configs }: MetadataImage): readonly Demotion[] {
  const values = configs.of('broker', demotionsResource)
  const text = values.get('brokers')
  if (text === undefined) return none
  const stored: readonly Demotion[] = parsed.getOrInsertComputed(values, () => JSON.parse(text))
  return stored
}

/** The brokers that are demoted now. A broker stays demoted while it is fenced. */
export function demotions(image: MetadataImage): Demotion[] {
  return storedDemotions(image).filter(({ hasReturned }) => hasReturned !== true)
}

export function demotedBrokers(image: MetadataImage): number[] {
  return demotions(image).map(({ brokerId }) => brokerId)
}

/** Whether the broker does not respond, and clients have no partition for which to wait for it. */
export function isSilentFollower(image: MetadataImage, id: number): boolean {
  if (!demotions(image).some(({ brokerId, isSilent }) => brokerId === id && isSilent)) return false
  return [...image.topics.values()].every(({ partitions }) =>
    partitions.every(({ leader }) => leader !== id),
  )
}

/** The demoted brokers that run, and have yet to rejoin an ISR before `brokerId` may leave it. */
export function awaitedByShutdown(image: MetadataImage, brokerId: number): number[] {
  const demoted = demotedBrokers(image).filter(id => image.cluster.isActive(id))
  if (demoted.includes(brokerId) || !image.cluster.isActive(brokerId)) return []
  return demoted.filter(id =>
    [...image.topics.values()].some(({ partitions }) =>
      partitions.some(
        ({ replicas, addingReplicas, isr }) =>
          isr.includes(brokerId) &&
          !isr.includes(id) &&
          replicas.includes(id) &&
          !addingReplicas.includes(id),
      ),
    ),
  )
}

/** The brokers that are in an ISR only if it would otherwise be too small. */
export function keptOutOfIsr(stored: readonly Demotion[]): number[] {
  return stored.flatMap(each => (each.hasReturned || each.mayBeInSync ? [] : each.brokerId))
}

/**
 * The brokers that lead a partition only if no other replica can. Both ends of a bad link are among
 * them, so that all replicas and clients reach the leader, unless that could favour a wrong clock.
 */
export function avoidedLeaders(
  image: MetadataImage,
  stored: readonly Demotion[] = storedDemotions(image),
): number[] {
  const outvoted = outvotedBrokers(image)
  const demoted = stored.filter(({ hasReturned }) => !hasReturned)
  const others = outvoted.length > 0 ? outvoted : demoted.flatMap(({ peerId }) => peerId ?? [])
  return [...demoted.map(({ brokerId }) => brokerId), ...others]
}

export function demotionsRecord(all: readonly Demotion[]): ConfigRecord {
  return {
    kind: 'config',
    resourceType: 'broker',
    resourceName: demotionsResource,
    name: 'brokers',
    value: all.length === 0 ? undefined : JSON.stringify(all),
  }
}
