// Moves replicas onto the data brokers, and gives each partition as many as it should have. A
// partition takes one step at a time, and a replica is replaced only after its copy is in sync.

import { noLeader } from '../records/records.ts'
import { addingOf, type Layout, type Place, regularOf } from './layout.ts'
import { isFit, isGone, lowest, type Member, stays } from './members.ts'
import { targetReplicas } from './standby-marks.ts'
import { adjustStandbys, awaitingCopy, concernsStandbys } from './standby-replicas.ts'
import type { Decision } from './stored.ts'
import { fullReplication } from './topic-policy.ts'

export interface Repair {
  /** Whether replicas are being copied or removed, or wait for their turn. */
  isBusy: boolean
  /** Whether a partition that is to be replicated has yet to get its second in-sync replica. */
  hasSoleCopies: boolean
  /** The data brokers that lack a replica of a partition with too few replicas in sync. */
  readonly needed: Set<number>
  /** The new brokers that lack a replica without which the older brokers must not stop. */
  readonly copying: Set<number>
  /** The brokers from which replicas are being moved. */
  readonly draining: Set<number>
  /** The brokers that are in sync with a partition of which no staying broker is. */
  readonly lastCopies: Set<number>
  /** By broker, the first reason why a replica cannot be moved from it; under -1, added. */
  readonly blocked: Map<number, Decision>
}

export function repair(layout: Layout): Repair {
  const result: Repair = {
    isBusy: false,
    hasSoleCopies: false,
    needed: new Set(),
    copying: new Set(),
    draining: new Set(),
    lastCopies: new Set(),
    blocked: new Map(),
  }
  const open = layout.places.filter(place => isOpen(layout, place))
  // The partitions with the fewest copies get the free slots first.
  for (const place of open.sort((a, b) => a.partition.isr.length - b.partition.isr.length)) {
    const outs = regularOf(place).filter(id => !layout.keeps(place, id))
    const obstacle = step(layout, place, outs)
    if (obstacle === undefined) {
      result.isBusy = true
      for (const id of outs) result.draining.add(id)
      const needed = neededFor(layout, place)
      for (const id of needed) result.needed.add(id)
      result.hasSoleCopies ||= needed.length > 0 && place.partition.isr.length === 1
    } else if (obstacle !== nothingToDo) block(result, place, outs, obstacle)
    repairStandbys(layout, place, result)
  }
  for (const place of layout.places) {
    if (holdsUpDeploy(layout, place))
      for (const id of awaitingCopy(layout, place)) result.copying.add(id)
  }
  result.isBusy ||= !layout.isIdle
  return result
}

const nothingToDo = ''

export function notReleased(brokerId: number): string {
  return `broker ${brokerId} is not released`
}

function block(result: Repair, place: Place, outs: readonly number[], obstacle: string): void {
  const reason = `${place.topic.name}-${place.index} ${obstacle}`
  for (const id of outs.length > 0 ? outs : [-1]) {
    const action = id < 0 ? 'replicas are not added' : notReleased(id)
    if (!result.blocked.has(id)) result.blocked.set(id, { action, reason })
  }
}

/** Regular replicas go first: the standby replicas get the partition's turn only if it is free. */
function repairStandbys(layout: Layout, place: Place, result: Repair): void {
  const { leader, isr, replicas } = place.partition
  if (leader === noLeader) {
    const holders = holdersOfOffline(place)
    if (holders.some(id => stays(layout.members.get(id)))) return
    for (const id of holders) result.lastCopies.add(id)
    return
  }
  const hasTurn = !layout.hasChanged(place) && !layout.isRoundFull
  const obstacle = hasTurn ? adjustStandbys(layout, place) : undefined
  if (obstacle !== undefined) block(result, place, [], obstacle)
  const isCatchingUp = (id: number) => isFit(layout.members.get(id)) && !isr.includes(id)
  if (replicas.some(isCatchingUp)) for (const id of place.standby) result.draining.add(id)
  if (hasStayingCopy(layout, place)) return
  const isCopied = obstacle === undefined && [...layout.members.values()].some(isFit)
  for (const id of isr) (isCopied ? result.draining : result.lastCopies).add(id)
}

function hasStayingCopy({ members }: Layout, { partition }: Place): boolean {
  return partition.isr.some(id => stays(members.get(id)))
}

/**
 * An offline partition cannot be copied. It is waited for while a broker with all its records may
 * return, and no longer, or one lost partition would keep every deploy from finishing.
 */
function holdsUpDeploy({ members }: Layout, place: Place): boolean {
  if (place.partition.leader !== noLeader) return true
  return holdersOfOffline(place).some(id => !isGone(members.get(id)))
}

/** The brokers that have all records of a partition without a leader. */
export function holdersOfOffline({
  partition: { elr, lastKnownElr },
}: Pick<Place, 'partition'>): readonly number[] {
  return elr.length > 0 ? elr : lastKnownElr.slice(0, 1)
}

function isOpen(layout: Layout, place: Place): boolean {
  const regular = regularOf(place)
  if (isMoving(place) || regular.length < wantedCount(layout, place)) return true
  if (!hasStayingCopy(layout, place) || concernsStandbys(layout, place)) return true
  return !regular.every(id => layout.keeps(place, id))
}

/** Whether the regular replicas are being reassigned. */
function isMoving(place: Place): boolean {
  return place.partition.removingReplicas.length > 0 || addingOf(place).length > 0
}

function wantedCount({ data }: Layout, { policy }: Place): number {
  return Math.min(policy.wanted, data.length)
}

function neededFor(layout: Layout, place: Place): readonly number[] {
  const { isr } = place.partition
  if (isr.length >= wantedCount(layout, place)) return []
  const ids = [...addingOf(place), ...layout.targets(place).map(({ id }) => id)]
  return ids.filter(id => !isr.includes(id) && isFit(layout.members.get(id)))
}

/** Takes the partition's next step. Returns what prevents it, or undefined if work goes on. */
function step(layout: Layout, place: Place, outs: readonly number[]): string | undefined {
  const { partition } = place
  const heir = heirOf(layout, place)
  if (partition.leader === noLeader && heir === undefined)
    return outs.length > 0 ? whyOffline(place) : nothingToDo
  const isShort = regularOf(place).length < wantedCount(layout, place)
  if (heir === undefined && !isMoving(place) && !isShort && outs.length === 0) return nothingToDo
  if (layout.isRoundFull) return undefined
  if (heir !== undefined) {
    layout.elect(place, heir)
    return undefined
  }
  if (isMoving(place)) return watch(layout, place)
  // A replica that is out of sync protects nothing, so it is the first to be replaced.
  const out = lowest(outs, id => [partition.isr.includes(id), !isGone(layout.members.get(id))])
  const targets = layout.targets(place)
  if (targets.length > 0) return copy(layout, place, targets, out)
  return out === undefined ? nothingToDo : drop(layout, place, out)
}

/**
 * The replica to elect for an offline partition whose eligible leaders are absent. The last known
 * ELR had every committed record when it crashed, and a broker with fsync still has. A replica that
 * is being added does not count toward min ISR, so the leader may have committed without it.
 */
function heirOf({ members }: Layout, { partition }: Place): number | undefined {
  const { leader, isr, elr, lastKnownElr, addingReplicas } = partition
  if (leader !== noLeader || isr.length > 0) return undefined
  const awaited = elr.length > 0 ? elr : lastKnownElr.slice(0, 1)
  if (awaited.some(id => members.get(id)?.isAbsent === false)) return undefined
  return lastKnownElr.find(id => {
    const member = members.get(id)
    return member?.isActive && member.isDurable && !addingReplicas.includes(id)
  })
}

function whyOffline({ partition: { elr, lastKnownElr } }: Place): string {
  const holders = elr.length > 0 ? elr : lastKnownElr
  if (holders.length === 0) return 'has no leader'
  return `has no leader, and only broker ${holders.join(' or ')} has all its records`
}

function copy(
  layout: Layout,
  place: Place,
  targets: readonly Member[],
  out: number | undefined,
): string | undefined {
  const main = layout.mainReplicas(place)
  const isCopied = ({ id }: Member) => place.standby.includes(id)
  const mustWait = (each: Member) => !isCopied(each) && layout.isBusy(each)
  // A standby replica needs no copying. If it is badly placed, evening out moves it later.
  const taken = lowest(targets, each => [
    !place.partition.isr.includes(each.id),
    !isCopied(each),
    main !== undefined && !main.includes(each.id),
    layout.zoneMates(each, place, out),
    mustWait(each),
    place.load.replicas.of(each.id),
    layout.load.replicas.of(each.id),
  ])
  if (taken === undefined || mustWait(taken)) return undefined
  const reason =
    out === undefined ? 'partitions have too few replicas' : `broker ${out} no longer stores data`
  const noRoom = layout.copy(place, taken.id, out, reason)
  if (noRoom === undefined) return undefined
  const others = targets.filter(each => each !== taken)
  if (others.length > 0) return copy(layout, place, others, out)
  return `finds no room. ${noRoom}`
}

/** Removes a replica that no broker can take over. */
function drop(layout: Layout, place: Place, out: number): string | undefined {
  const { partition, policy } = place
  const rest = regularOf(place).filter(id => id !== out)
  // The broker may return, so its replica goes only if the cluster has simply become smaller.
  if (!isGone(layout.members.get(out))) {
    const isOwnCount = policy.isOwnCount || policy.isPinned || rest.length >= fullReplication
    if (isOwnCount || !layout.data.every(({ id }) => partition.isr.includes(id))) return nothingToDo
  }
  // An in-sync replica stays until the others have caught up.
  const isCatchingUp = (id: number) => isFit(layout.members.get(id)) && !partition.isr.includes(id)
  if (partition.isr.includes(out) && rest.some(isCatchingUp)) return undefined
  const action = `removing the replicas of broker ${out}`
  const decision = { action, reason: 'no other broker can take them over' }
  return layout.keepOnly(place, rest, decision) ? undefined : 'would have too few replicas in sync'
}

/**
 * Ends a reassignment that cannot complete by itself, because it waits for every target replica. A
 * pinned topic's reassignment may be a user's, and is ended only for a broker that has gone.
 */
function watch(layout: Layout, place: Place): string | undefined {
  const { partition, policy } = place
  const { isr } = partition
  const [replicas, addingReplicas] = [regularOf(place), addingOf(place)]
  const isHopeless = (id: number): boolean => {
    const member = layout.members.get(id)
    if (!policy.isPinned) return !layout.isData(id) || !isFit(member)
    return isGone(member) || (member?.isAbsent === true && !layout.isData(id))
  }
  const target = targetReplicas(partition).filter(id => replicas.includes(id))
  const hopeless = target.filter(id => !isr.includes(id) && isHopeless(id))
  const without = (ids: readonly number[]) => replicas.filter(id => !ids.includes(id))
  if (addingReplicas.every(id => isr.includes(id))) {
    const isComplete = target.every(id => isr.includes(id))
    if (hopeless.length === 0 && policy.isPinned && !isComplete) return undefined
    if (layout.keepOnly(place, target) || hopeless.length === 0) return undefined
    // The ISR cannot spare the replicas that were to go, so hopeless ones go in their place.
    const rest = without(hopeless.slice(0, partition.removingReplicas.length))
    return layout.keepOnly(place, rest) ? undefined : 'is being reassigned'
  }
  const lost = hopeless.find(id => addingReplicas.includes(id))
  if (lost === undefined) return undefined
  const reason = `broker ${lost} cannot take the replicas`
  const decision = { action: 'cancelling reassignments', reason }
  const uncopied = addingReplicas.filter(id => !isr.includes(id))
  // A replica that became a standby replica for the move takes its place again.
  const isDemotion = !policy.isPinned && partition.removingReplicas.length === 0
  const back = isDemotion ? place.standby.filter(id => isr.includes(id)).slice(0, 1) : []
  const isCancelled = [addingReplicas, uncopied].some(ids =>
    layout.keepOnly(place, [...without(ids), ...back], decision),
  )
  return isCancelled ? undefined : 'is being reassigned'
}
