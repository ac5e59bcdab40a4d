// The schedulers that a definition declares. All of them are in partition 0, so one commit replaces
// them, and none is ever in two partitions.

import {
  type Declarations,
  type Declarer,
  declarationLimits,
  hasEnded,
  mayReplace,
  runsAfter,
  type SchedulerChange,
  type SchedulerDeclaration,
} from '@klamm/protocol/declarations'
import type {
  DescribedScheduler,
  JobOperations,
  JobQueries,
  JobRefusal,
} from '@klamm/protocol/jobs'
import { runningBuilds } from '../state/builds.ts'
import { readFact } from '../state/id-facts.ts'
import { kinds } from '../state/keys.ts'
import type { Store } from '../state/store.ts'
import {
  checkScheduler,
  keepScheduler,
  readScheduler,
  rememberScheduler,
  removeScheduler,
  type Scheduler,
} from './schedulers.ts'

type Request = JobOperations['declareSchedulers'][0]

const upserted =
  'upsertJobScheduler has created one with this id, which runs instead until it is removed'

function readDeclaration({ rows }: Store): SchedulerDeclaration | undefined {
  return rows.read<SchedulerDeclaration>(kinds.declaration)
}

export function declarationsOf(
  store: Store,
  { build, ids = [] }: JobQueries['declarations'][0],
): Declarations {
  return {
    ...runningBuilds(store, build),
    revision: store.rules.settingsRevision,
    schedulers: readDeclaration(store),
    existing: ids.flatMap(id => {
      const scheduler = readScheduler(store, id)
      return scheduler ? [[id, scheduler.isDeclared === true] as const] : []
    }),
  }
}

export function declareSchedulers(
  store: Store,
  request: Request,
): JobOperations['declareSchedulers'][1] | JobRefusal {
  if (store.address.partition !== 0) {
    return { refused: 'INVALID_REQUEST', message: 'schedulers must be declared in partition 0' }
  }
  const { by, schedulers, hasWorker } = request
  const stored = readDeclaration(store)
  const running = runningBuilds(store, by.build)
  const holder = stored && withWorker(stored.by, stored.hadWorker)
  if (!mayReplace(holder, withWorker(by, hasWorker), running)) return { changes: [], problems: [] }
  if (schedulers !== undefined) return replaceAll(store, stored, request)
  // A definition without `schedulers` may be that of a service which knows a part of the queue.
  // Only a worker's build succeeds a worker's: an API may be silent because it is idle.
  if (stored?.hadWorker && hasWorker && hasEnded(stored.by, running)) {
    const earliest: Declarer = { process: by.process, since: 0, build: by.build }
    return replaceAll(store, stored, { by: earliest, hasWorker })
  }
  if (stored !== undefined && stored.omittedAt === undefined) {
    store.rows.write(kinds.declaration, { ...stored, omittedAt: store.nowMs })
  }
  return { changes: [], problems: [] }
}

/** A declaration that was stored below `klamm.version` 8 has no `workerSince`. */
function withWorker(by: Declarer, hasWorker: boolean | undefined): Declarer {
  return hasWorker ? { ...by, workerSince: by.workerSince ?? by.since } : by
}

function replaceAll(
  store: Store,
  stored: SchedulerDeclaration | undefined,
  { by, schedulers = [], invalid = [], elsewhere = [], hasWorker }: Request,
): JobOperations['declareSchedulers'][1] {
  const { nowMs } = store
  const ids = [...schedulers.map(({ id }) => id), ...invalid.map(([id]) => id)]
  const problems = [...invalid]
  const changes: SchedulerChange[] = []
  let tickedAt = stored?.tickedAt ?? 0
  for (const id of stored?.ids ?? []) {
    const scheduler = readScheduler(store, id)
    if (!scheduler?.isDeclared) continue
    tickedAt = Math.max(tickedAt, scheduler.writtenMs)
    if (ids.includes(id) && !elsewhere.includes(id)) continue
    removeScheduler(store, id)
    if (!ids.includes(id)) rememberScheduler(store, scheduler)
    changes.push([id, 'removed'])
  }
  if (tickedAt > nowMs + declarationLimits.clockToleranceMs) tickedAt = 0
  for (const definition of schedulers) {
    const { id } = definition
    const before = readScheduler(store, id)
    if ((before && !before.isDeclared) || elsewhere.includes(id) || readFact(store, 'placed', id)) {
      problems.push([id, upserted])
    } else if (JSON.stringify(before?.definition) !== JSON.stringify(definition)) {
      // The clock of an earlier leader may have been ahead.
      const tickMs = checkScheduler(store, definition, Math.max(nowMs, tickedAt))
      if (typeof tickMs === 'number') {
        keepScheduler(store, definition, tickMs, true)
        changes.push([id, before ? 'changed' : 'added'])
      } else problems.push([id, tickMs.message])
    }
  }
  const hadWorker = hasWorker || (stored?.by.build === by.build && stored?.hadWorker) || undefined
  const next: SchedulerDeclaration = { by, ids, problems, hadWorker, tickedAt }
  if (changes.length > 0 || stored === undefined || textOf(stored) !== textOf(next)) {
    store.rows.write(kinds.declaration, next)
  }
  return { changes, problems }
}

function textOf({ by, ids, problems, hadWorker }: SchedulerDeclaration): string {
  return JSON.stringify([by, ids, problems, hadWorker])
}

/** Call when an upserted scheduler is removed. The change makes the definitions try again. */
export function endConflict(store: Store, id: string): void {
  const stored = readDeclaration(store)
  if (stored === undefined) return
  const problems = stored.problems.filter(([each, text]) => each !== id || text !== upserted)
  if (problems.length < stored.problems.length)
    store.rows.write(kinds.declaration, { ...stored, problems })
}

export function describeSchedulers(store: Store, all: readonly Scheduler[]): DescribedScheduler[] {
  const stored = readDeclaration(store)
  const isOmitted =
    stored?.omittedAt !== undefined && !runsAfter(stored.by, stored.omittedAt, runningBuilds(store))
  return all.map(({ definition, tick, isDeclared }) => ({
    ...definition,
    nextAt: tick.tickMs,
    isDeclared,
    isOmitted: (isDeclared && isOmitted) || undefined,
    override: readFact(store, 'override', definition.id),
  }))
}
