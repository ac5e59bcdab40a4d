// Adds and removes standby replicas. They are for new brokers, which may be about to replace the
// others, and for a partition whose brokers are all stopping
// (docs/internals/design/scaling.md#standby-replicas).

import { type Layout, type Place, regularOf } from './layout.ts'
import { isFit, isGoing, lowest, stays } from './members.ts'

/** Whether the partition lacks a standby replica, or has one. */
export function concernsStandbys(layout: Layout, place: Place): boolean {
  return place.standby.length > 0 || missingOf(layout, place).length > 0
}

/**
 * Takes the next step for a partition with a leader. Returns what prevents a copy, if anything.
 * Removals go first, because an unwanted replica can hold up writes or a departure.
 */
export function adjustStandbys(layout: Layout, place: Place): string | undefined {
  const surplus = place.standby.find(id => isSurplus(layout, place, id))
  if (surplus !== undefined && layout.dropStandby(place, surplus)) return undefined
  const missing = missingOf(layout, place).flatMap(id => layout.members.get(id) ?? [])
  const free = missing.filter(each => isFit(each) && !layout.isBusy(each)).map(({ id }) => id)
  const noRoom = layout.addStandbys(place, free)
  if (noRoom !== undefined) return `finds no room. ${noRoom}`
  const full = layout.successorsOf(place).find(id => {
    return layout.members.get(id)?.isFull && !place.partition.isr.includes(id)
  })
  return full === undefined ? undefined : `finds no room. The disk of broker ${full} is full.`
}

/** The new brokers that should have the partition in sync, and do not (PILOT-6). */
export function awaitingCopy(layout: Layout, place: Place): readonly number[] {
  const { isr, removingReplicas } = place.partition
  return layout.successorsOf(place).filter(id => !isr.includes(id) || removingReplicas.includes(id))
}

/** The brokers that should have a replica, and have none. */
function missingOf(layout: Layout, place: Place): readonly number[] {
  const { replicas } = place.partition
  const missing = layout.successorsOf(place).filter(id => !replicas.includes(id))
  if (missing.length > 0 || replicas.some(id => stays(layout.members.get(id)))) return missing
  // Every broker with a replica is going, and its disk may go with it.
  const fit = [...layout.members.values()].filter(isFit)
  const rescuer = lowest(fit, each => [!layout.isData(each.id), layout.isBusy(each)])
  return rescuer === undefined ? [] : [rescuer.id]
}

function isSurplus(layout: Layout, place: Place, id: number): boolean {
  const { isr, elr, addingReplicas, replicas } = place.partition
  const { members } = layout
  const regular = regularOf(place)
  if (!isr.includes(id)) {
    // With one regular replica, a standby replica that has fallen behind would stop all writes.
    const countsForMinIsr = !addingReplicas.includes(id) || elr.includes(id)
    const stopsWrites = countsForMinIsr && isr.length < layout.minIsrOf(place)
    if (stopsWrites && regular.every(each => isr.includes(each))) return true
    const isRescuer = isFit(members.get(id)) && !regular.some(each => stays(members.get(each)))
    return !isRescuer && !layout.successorsOf(place).includes(id)
  }
  // An in-sync replica is the source of other copies, and may be the last complete one.
  const isStaying = (each: number) => stays(members.get(each))
  if (isGoing(members.get(id))) {
    const isCatchingUp = (each: number) => isFit(members.get(each)) && !isr.includes(each)
    const kept = isr.filter(isStaying).length
    return kept >= regular.length || (kept > 0 && !replicas.some(isCatchingUp))
  }
  if (layout.successorsOf(place).includes(id) || awaitingCopy(layout, place).length > 0)
    return false
  const isInPlace = (each: number) => isr.includes(each) && layout.keeps(place, each)
  return regular.every(each => isInPlace(each) && isStaying(each))
}
