// Runs a scenario with a backup, and checks every restore point that it makes. Then restores one.

import { seededRandom } from '@klamm/base'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { Disaster } from './disaster.ts'
import { restoreIncomplete } from './incomplete-restore.ts'
import type { Scenario } from './scenario.ts'
import { checkedPoints, mustBeRestorable, type Point } from './store-checker.ts'
import { WatchedBackup } from './watched-backup.ts'

export interface BackupResult extends RunResult {
  readonly points: number
  readonly restores: number
  readonly harmed: number
  readonly incomplete: number
}

/** With `withText`, the trace is kept as text. The events of the run are the same. */
export async function simulateBackup(scenario: Scenario, withText = false): Promise<BackupResult> {
  const backup = new WatchedBackup(scenario)
  const first = await runAndCheck(scenario, backup, withText)
  const { faultEvents, changes } = backup
  const candidates = first.points.filter(({ from, to, name }) => {
    return !name.isIncomplete && from < to && to > faultEvents.from + 1 && to <= faultEvents.to
  })
  const incomplete = first.points.filter(({ name }) => name.isIncomplete)
  const counts = {
    points: first.points.length,
    harmed: backup.harmed.size,
    incomplete: incomplete.length,
  }
  // Timeouts of transactions count from the wall clock of the run.
  const last = scenario.hasClockJumps ? undefined : incomplete.at(-1)
  const failure = last && (await restoreIncomplete(last, changes).catch((error: Error) => error))
  if (failure) return { ...first, ...counts, failure, restores: 0 }
  if (candidates.length === 0 || scenario.hasOutages) return { ...first, ...counts, restores: 0 }
  const random = seededRandom(`restore ${scenario.seed}`)
  const point = random.pick(candidates)
  const plan = {
    point,
    changes: changes.slice(0, point.changeCount),
    continuesHistory: random.chance(0.3),
  }
  const second = await runAndCheck(scenario, new Disaster(scenario, plan), withText)
  return { ...second, ...counts, restores: 1 }
}

/** Runs the scenario without a restore. */
export function checkPoints(scenario: Scenario): Promise<RunResult> {
  return runAndCheck(scenario, new WatchedBackup(scenario), false)
}

async function runAndCheck(
  scenario: Scenario,
  backup: WatchedBackup,
  withText: boolean,
): Promise<RunResult & { readonly points: readonly Point[] }> {
  const result = await scenario.run(backup, withText)
  if (result.failure !== undefined) return { ...result, points: [] }
  const retentionMs = scenario.hasClockJumps ? 0 : scenario.settings.retentionMs
  try {
    const points = await checkedPoints(backup.changes, backup.timeline, retentionMs, backup.harmed)
    demand('BAK-4', (points.at(-1)?.outdatedBy ?? 0) > backup.lastEvent, () => {
      return 'the brokers report a current point, but the newest one lacks committed records'
    })
    const newest = points.at(-1)
    if (newest !== undefined) await mustBeRestorable(backup.bucket.objects, newest, backup.timeline)
    return { ...result, points }
  } catch (error) {
    return { ...result, points: [], failure: error as Error }
  }
}
