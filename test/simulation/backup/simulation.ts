// Runs a scenario with a backup, and checks every restore point that it makes. Then restores one.

import { seededRandom } from '@klamm/base'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { Disaster } from './disaster.ts'
import type { Scenario } from './scenario.ts'
import { checkedPoints, type Point } from './store-checker.ts'
import { WatchedBackup } from './watched-backup.ts'

export interface BackupResult extends RunResult {
  readonly points: number
  readonly restores: number
}

/** With `withText`, the trace is kept as text. The events of the run are the same. */
export async function simulateBackup(scenario: Scenario, withText = false): Promise<BackupResult> {
  const backup = new WatchedBackup(scenario)
  const first = await runAndCheck(scenario, backup, withText)
  const { faultEvents, changes } = backup
  const candidates = first.points.filter(({ from, to }) => {
    return from < to && to > faultEvents.from + 1 && to <= faultEvents.to
  })
  if (candidates.length === 0) return { ...first, points: first.points.length, restores: 0 }
  const random = seededRandom(`restore ${scenario.seed}`)
  const point = random.pick(candidates)
  const plan = {
    point,
    changes: changes.slice(0, point.changeCount),
    continuesHistory: random.chance(0.3),
  }
  const second = await runAndCheck(scenario, new Disaster(scenario, plan), withText)
  return { ...second, points: first.points.length, restores: 1 }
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
    const points = await checkedPoints(backup.changes, backup.timeline, retentionMs)
    demand('BAK-4', (points.at(-1)?.outdatedBy ?? 0) > backup.lastEvent, () => {
      return 'the brokers report a current point, but the newest one lacks committed records'
    })
    return { ...result, points }
  } catch (error) {
    return { ...result, points: [], failure: error as Error }
  }
}
