// Makes a table consistent that lacks some rows. That happens only when a replica that had not
// caught up is elected in an unclean election, or survives alone: its log then ends before all rows
// were logged again. The jobs that have their payloads, steps and dependencies are kept, and listed
// again.

import { type JobDependency, jobStates } from '@klamm/protocol/jobs'
import { newGroup, openGroup } from '../state/groups.ts'
import { countFact } from '../state/id-facts.ts'
import { isNamed, nameDependent, nameJob } from '../state/ids.ts'
import { isSuccessor, listedJob } from '../state/job.ts'
import { restoreState } from '../state/key-state.ts'
import { detailKey, type details, kinds } from '../state/keys.ts'
import { noCounts, saveMeta } from '../state/meta.ts'
import { isWhole, recountPayload } from '../state/payloads.ts'
import { countKeptResult, firstReader } from '../state/result-readers.ts'
import { listJob } from '../state/states.ts'
import { restartStatistics } from '../state/statistics.ts'
import { commitLength, type Group, type Store } from '../state/store.ts'
import { noEvents } from '../state/subscription.ts'
import { setTimer } from '../state/timers.ts'
import { after, end, numberAt } from '../table/core/key-parts.ts'
import type { Row } from '../table/core/rows.ts'
import type { Scheduler } from './schedulers.ts'

const rowsPerStep = 500
/** The kinds that follow from the jobs' own rows. */
const derived: readonly string[] = [
  ...jobStates.map(each => kinds[each]),
  kinds.arrival,
  kinds.continuing,
  kinds.turn,
  kinds.continuingTurn,
  kinds.dependent,
  kinds.skipped,
  kinds.earlier,
  kinds.held,
  kinds.priority,
  kinds.version,
  kinds.declined,
  kinds.setAside,
]
/** The kinds that are useless without their job's row. */
const owned: readonly string[] = [kinds.payload, kinds.result, kinds.detail, kinds.output]

const noPlaces = {
  declined: undefined,
  places: undefined,
  continuing: undefined,
  hasContinuingTurn: undefined,
  version: undefined,
}

/** The first pass over all keys deletes what is derived, and the second one rebuilds it. */
const passes = { clear: '1', rebuild: '2' }

export function startRepair(store: Store, builtFrom: number): void {
  const { meta } = store
  Object.assign(meta, { counts: noCounts(), retrying: 0, schedulers: 0, outbox: 0 })
  Object.assign(meta, { historyLength: 0, keptLength: 0, relog: undefined, repair: passes.clear })
  meta.referencedBytes = meta.keptResultsLength = undefined
  Object.assign(meta, {
    retryingSteps: undefined,
    states: undefined,
    held: undefined,
    declined: undefined,
    invalid: undefined,
  })
  const { subscription } = meta
  if (subscription) Object.assign(subscription, noEvents(subscription.unfinished.length))
  store.kind.resetCounts(store)
  meta.completeFrom = builtFrom
  meta.repairedFrom = builtFrom
}

export function repairStep(store: Store, position: string): void {
  const [pass, from] = [position.slice(0, 1), position.slice(1)]
  const rows: Row[] = []
  let [length, hasMore] = [0, false]
  store.rows.tree.scan(from, end, (key, value) => {
    length += value.length
    hasMore = rows.push([key, value]) >= rowsPerStep || length >= commitLength
    return !hasMore
  })
  for (const row of rows) (pass === passes.clear ? clear : rebuild)(store, row)
  const last = hasMore ? rows.at(-1)?.[0] : undefined
  if (last !== undefined) store.meta.repair = pass + after(last)
  else store.meta.repair = pass === passes.clear ? passes.rebuild : undefined
  if (store.meta.repair === undefined) restartStatistics(store)
  store.hasNewMessages = true
  saveMeta(store)
}

function clear(store: Store, [key, value]: Row): void {
  const { rows } = store
  const kind = key.slice(0, 1)
  const rowOf = (other: string): string | undefined => rows.get(other + key.slice(1, 9))
  const hasPayload = (row = rowOf(kinds.payload)): boolean =>
    row !== undefined && isWhole(row, store.meta.completeFrom)
  if (derived.includes(kind)) rows.delete(key)
  else if (kind === kinds.job && !(hasPayload() && hasDetails(store, key))) rows.delete(key)
  else if (isKeptResult(store, key)) countKeptResult(store, numberAt(key), 1)
  else if (owned.includes(kind) && rowOf(kinds.job) === undefined) rows.delete(key)
  else if (kind === kinds.group) {
    const { name, rules } = JSON.parse(value) as Group
    Object.assign(openGroup(store, name), newGroup(name), { rules, ...noPlaces })
  }
}

function isKeptResult(store: Store, key: string): boolean {
  if (key[0] !== kinds.result || store.rows.get(kinds.job + key.slice(1)) !== undefined)
    return false
  return firstReader(store, numberAt(key)) !== undefined
}

/** The rows of a job are logged again one by one, in the order in which they were written. */
function hasDetails(store: Store, jobKey: string): boolean {
  const { number, state, extras } = listedJob(store, numberAt(jobKey))
  const { steps = 0, pending = 0 } = extras ?? {}
  const rowsOf = (detail: keyof typeof details) => store.rows.under(detailKey(number, detail))
  if (steps > 0 && rowsOf('step').length + rowsOf('signal').length < steps) return false
  if (state !== 'blocked' || pending === 0) return true
  const dependencies = store.rows.readAll<JobDependency>(detailKey(number, 'dependency'))
  return dependencies.filter(each => each.state === undefined).length >= pending
}

function rebuild(store: Store, [key, value]: Row): void {
  const { meta } = store
  if (key[0] === kinds.outbox) meta.outbox += 1
  else if (key[0] === kinds.payload) recountPayload(store, value)
  else if (key.startsWith(kinds.bullmqScheduler)) meta.schedulers += 1
  else if (key[0] === kinds.fact) countFact(store, key, 1)
  else if (key[0] === kinds.keyState) restoreState(store, key, value)
  else if (key[0] === kinds.session) setTimer(store, store.nowMs, key)
  else if (key[0] === kinds.scheduler) {
    meta.schedulers += 1
    setTimer(store, (JSON.parse(value) as Scheduler).tick.tickMs, key)
  } else if (key[0] === kinds.job) {
    const job = listedJob(store, numberAt(key))
    // The job that a debounced one is blocked behind may be lost.
    if (job.state === 'active' || isSuccessor(job)) job.state = 'waiting'
    if (!isNamed(store, job.id)) nameJob(store, job, undefined)
    nameDependent(store, job)
    listJob(store, job)
  }
}
