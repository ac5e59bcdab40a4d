// Groups (tenants, or the keys of an ordered queue), their limits, and the rotation in which those
// that may start a job take turns. Jobs without a group form one that has no limits of its own.

import { assert } from '@klamm/base'
import {
  type DescribedGroup,
  type GroupRules,
  type JobOperations,
  type JobRate,
  jobLimits,
} from '@klamm/protocol/jobs'
import { digits, numberAt, quoted } from '../table/core/key-parts.ts'
import { declinedPart, partsFor } from './declined.ts'
import { listedJob, versionOf } from './job.ts'
import { continuingPrefix, kinds, waitingPrefix } from './keys.ts'
import { allowedStarts, nextFreeMs } from './rate-window.ts'
import type { Group, Store } from './store.ts'
import { clearTimer, setTimer } from './timers.ts'
import { firstVersionPart, rowUpTo, stateVersion, versionPart } from './versions.ts'

/** How long a cancelled handler keeps its key at most. Its worker waits as long for it. */
const stoppingMs = 30_000

/** Returns the group for a change, which `saveGroups` writes. */
export function openGroup(store: Store, name: string): Group {
  let group = store.groups.get(name)
  if (group === undefined) {
    group = store.rows.read<Group>(kinds.group + quoted(name)) ?? newGroup(name)
    store.groups.set(name, group)
  }
  return group
}

export function newGroup(name: string): Group {
  return { name, waiting: 0, active: 0, holding: 0, turn: 0, wakeAt: 0, starts: [] }
}

/** Writes the groups that were opened. An unused one is deleted, because keys come and go. */
export function saveGroups(store: Store): void {
  const { groups, rows } = store
  if (groups.size === 0) return
  for (const group of groups.values()) {
    const key = kinds.group + quoted(group.name)
    const isUsed = group.waiting + group.active + group.holding + group.starts.length > 0
    if (isUsed || (group.rules ?? group.stopping) !== undefined) rows.write(key, group)
    else rows.delete(key)
  }
  // `clear` would allocate in V8's old generation; see transient.ts.
  store.groups = new Map()
}

/** Whether the group has a job that is waiting or has started. */
export function hasDueJobs({ groups, rows }: Store, name: string): boolean {
  const group = groups.get(name) ?? rows.read<Group>(kinds.group + quoted(name))
  return group !== undefined && group.waiting + group.active + group.holding > 0
}

export function rateOf(store: Store, group: Group): JobRate | undefined {
  const rate = group.rules?.rate ?? (group.name === '' ? undefined : store.rules.groups.rate)
  return rate?.max === 0 ? undefined : rate
}

export function isOrderKey(store: Store, group: string): boolean {
  return store.rules.isOrdered && group !== ''
}

/** Why the group may not start a job now. */
export function groupHeldBy(store: Store, group: Group): DescribedGroup['heldBy'] {
  const { name, rules, active } = group
  // This comes first, because it also drops the starts that have left the window.
  const isOverRate = allowedStarts(group.starts, rateOf(store, group), store.nowMs) === 0
  const isStopping = stoppedAtMs(store, group) !== undefined
  if (rules?.isPaused === true) return 'pause'
  if (isOrderKey(store, name) && (active + group.holding > 0 || isStopping)) return 'order'
  const limit = rules?.concurrency ?? (name === '' ? 0 : (store.rules.groups.concurrency ?? 0))
  if (limit > 0 && active >= limit) return 'concurrency'
  return isOverRate ? 'rate' : undefined
}

/** When the first of its cancelled claims stops keeping the key. Forgets those that have. */
function stoppedAtMs({ nowMs }: Store, group: Group): number | undefined {
  if (group.stopping === undefined) return undefined
  // A clock that was ahead adds no time.
  const left = group.stopping
    .map(([job, start, sinceMs]) => [job, start, Math.min(sinceMs, nowMs)] as const)
    .filter(([, , sinceMs]) => sinceMs + stoppingMs > nowMs)
  group.stopping = left.length > 0 ? left : undefined
  return left[0] && left[0][2] + stoppingMs
}

/** Whether the group belongs in the rotation. */
export function hasStartable(group: Group, heldBy: DescribedGroup['heldBy']): boolean {
  if (heldBy === undefined) return group.waiting > 0
  return heldBy === 'rate' && group.continuing !== undefined
}

/** Updates the group's place in the rotation and its timer. Call it after each change. */
export function settleGroup(store: Store, group: Group): void {
  assert(store.groups.get(group.name) === group, 'a changed group must be open, or it is not saved')
  const heldBy = groupHeldBy(store, group)
  const mayStart = hasStartable(group, heldBy)
  if ((group.declined ?? group.places) !== undefined)
    setPlaces(store, group, mayStart && group.declined ? placesOf(store, group, heldBy) : undefined)
  if (store.meta.hasVersions)
    setVersion(store, group, mayStart ? nextVersion(store, group, heldBy) : 0)
  if (mayStart && group.turn === 0) joinRotation(store, group)
  if (!mayStart && group.turn !== 0) leaveRotation(store, group)
  markContinuing(store, group, mayStart)
  // An idle group's timer deletes its row, once its starts have left the window.
  const needsTimer = heldBy === 'rate' || group.waiting + group.active === 0
  const freeMs = needsTimer ? nextFreeMs(group.starts, rateOf(store, group)) : undefined
  const wakeAt = stoppedAtMs(store, group) ?? freeMs ?? 0
  if (wakeAt === group.wakeAt) return
  const key = kinds.group + quoted(group.name)
  if (group.wakeAt !== 0) clearTimer(store, group.wakeAt, key)
  if (wakeAt !== 0) setTimer(store, wakeAt, key)
  group.wakeAt = wakeAt
}

/** Moves the group to the end of the rotation, if it is in it. */
export function endTurn(store: Store, group: Group): void {
  if (group.turn === 0) return
  leaveRotation(store, group)
  joinRotation(store, group)
}

/** Replaces the group's own rules, apart from those in `keeps`. */
export function setGroupRules(store: Store, given: JobOperations['setGroup'][0]): true {
  const group = openGroup(store, given.group)
  const kept: GroupRules = Object.fromEntries(
    (given.keeps ?? []).map(rule => [rule, group.rules?.[rule]]),
  )
  const rules = { ...given.rules, ...kept }
  const isDefault = !rules.isPaused && rules.concurrency === undefined && rules.rate === undefined
  group.rules = isDefault ? undefined : rules
  settleGroup(store, group)
  return true
}

/** Forgets the group's rules and recent starts, so that its row goes with its last job. */
export function resetGroup(store: Store, name: string): void {
  const group = openGroup(store, name)
  group.rules = undefined
  group.starts.length = 0
  group.stopping = undefined
  settleGroup(store, group)
}

/** Handles the timer of a group, whose rate limit or key may allow another start. */
export function wakeGroup(store: Store, key: string): void {
  const group = openGroup(store, JSON.parse(key.slice(1)) as string)
  group.wakeAt = 0
  settleGroup(store, group)
}

/** The lowest version with which a worker gets a job of a group that may start one. */
function nextVersion(store: Store, { name }: Group, heldBy: DescribedGroup['heldBy']): number {
  const prefix = heldBy === 'rate' ? continuingPrefix(name) : waitingPrefix(name)
  // Jobs from before the queue became ordered are still in the sections of their versions.
  const isOrdered = isOrderKey(store, name)
  const row = isOrdered ? rowUpTo(store, prefix, jobLimits.version) : store.rows.first(prefix)
  if (row === undefined) return 0
  return Math.max(versionOf(listedJob(store, numberAt(row[1]))), stateVersion(store, name))
}

/** The group keeps its turn. */
function setVersion(store: Store, group: Group, version: number): void {
  if (version === (group.version ?? 0)) return
  const { turn } = group
  if (turn !== 0) leaveRotation(store, group)
  group.version = version || undefined
  if (turn !== 0) placeAt(store, group, turn)
}

/** See `Group.places`. */
function placesOf(store: Store, group: Group, heldBy: DescribedGroup['heldBy']): string[] {
  const sectionsOf = (prefix: string): string[] => {
    if (!isOrderKey(store, group.name)) {
      return partsFor(store).flatMap(part => {
        const version = firstVersionPart(store, prefix + part)
        return version === undefined ? [] : part + version
      })
    }
    const [, first] = rowUpTo(store, prefix, jobLimits.version) ?? []
    if (first === undefined) return []
    const { extras } = listedJob(store, numberAt(first))
    return [declinedPart(extras?.declinedBy) + versionPart(nextVersion(store, group, heldBy))]
  }
  const continuing = group.continuing ? sectionsOf(continuingPrefix(group.name)) : []
  const startable = heldBy === 'rate' ? continuing : sectionsOf(waitingPrefix(group.name))
  return [
    ...startable.map(section => kinds.turn + section),
    ...continuing.map(section => kinds.continuingTurn + section),
  ]
}

/** The group keeps its turn. */
function setPlaces(store: Store, group: Group, places: Group['places']): void {
  if (places?.join() === group.places?.join()) return
  const { turn } = group
  if (turn !== 0) leaveRotation(store, group)
  group.places = places
  if (turn !== 0) placeAt(store, group, turn)
}

function turnKey(kind: string, { version, turn }: Group): string {
  return kind + versionPart(version) + digits(turn)
}

function joinRotation(store: Store, group: Group): void {
  store.meta.turn += 1
  placeAt(store, group, store.meta.turn)
}

function placeAt(store: Store, group: Group, turn: number): void {
  assert(group.turn === 0, 'a group must have one place in the rotation')
  group.turn = turn
  if (group.places === undefined) store.rows.set(turnKey(kinds.turn, group), quoted(group.name))
  else for (const place of group.places) store.rows.set(place + digits(turn), quoted(group.name))
  markContinuing(store, group, true)
}

function leaveRotation(store: Store, group: Group): void {
  assert(group.turn !== 0, 'a group that leaves the rotation must be in it')
  markContinuing(store, group, false)
  if (group.places === undefined) store.rows.delete(turnKey(kinds.turn, group))
  else for (const place of group.places) store.rows.delete(place + digits(group.turn))
  group.turn = 0
}

function markContinuing({ rows }: Store, group: Group, isInRotation: boolean): void {
  const isMarked = (isInRotation && group.continuing !== undefined && !group.places) || undefined
  if (isMarked === group.hasContinuingTurn) return
  group.hasContinuingTurn = isMarked
  const key = turnKey(kinds.continuingTurn, group)
  if (isMarked) rows.set(key, quoted(group.name))
  else rows.delete(key)
}
