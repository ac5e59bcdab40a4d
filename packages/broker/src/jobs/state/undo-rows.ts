// Which steps of a job have an undo, and how far the undoing has come (invariant STEP-20).

import type { DescribedUndo, StepUndo } from '@klamm/protocol/jobs'
import type { Failure } from '../../retry/core/failure.ts'
import { quoted } from '../table/core/key-parts.ts'
import { deleteDetail, type Job, writeDetail } from './job.ts'
import { detailKey } from './keys.ts'
import type { Store } from './store.ts'

export interface UndoRow extends Omit<StepUndo, 'attempt'> {
  /** The calls of the step's function that are not known to have thrown. */
  readonly calls: number
  readonly state: 'pending' | 'done' | 'skipped'
}

/** How a job ends once it has been undone. */
export interface DeferredEnd {
  readonly attemptsMade: number
  /** Missing for a cancellation. */
  readonly death?: Death | undefined
}

export interface Death {
  readonly failure: Failure
  readonly error: string
  readonly stack?: string | undefined
  readonly thrown?: string | undefined
  /** Of the last outcome. The replay that finds the undos still needs these failures. */
  readonly repeats?: readonly number[] | undefined
}

function keyOf({ number }: Job, name: string): string {
  return detailKey(number, 'undo', quoted(name))
}

export function readUndo({ rows }: Store, job: Job, name: string): UndoRow | undefined {
  return job.extras?.undo && rows.read<UndoRow>(keyOf(job, name))
}

/** The caller saves the job. */
export function putUndo({ rows }: Store, job: Job, row: UndoRow): void {
  writeDetail(rows, job, keyOf(job, row.name), row)
}

export function deleteUndo({ rows }: Store, job: Job, name: string): void {
  if (job.extras?.undo !== undefined) deleteDetail(rows, job, keyOf(job, name))
}

/** In the order in which they run. */
export function undosOf({ rows }: Store, job: Job): UndoRow[] {
  if (job.extras?.undo === undefined) return []
  return rows.readAll<UndoRow>(detailKey(job.number, 'undo')).sort((a, b) => b.rank - a.rank)
}

export function pendingUndos(store: Store, job: Job): UndoRow[] {
  return undosOf(store, job).filter(({ state }) => state === 'pending')
}

/** See `ClaimedJob.interrupted`. */
export function interruptedSteps(store: Store, job: Job): string[] | undefined {
  if (job.extras?.undo === undefined) return undefined
  const rows = pendingUndos(store, job).filter(({ rank }) => !Number.isInteger(rank))
  return rows.length > 0 ? rows.map(({ name }) => name) : undefined
}

export function isUndoing({ extras }: Job): boolean {
  return extras?.undo?.state === 'running'
}

/** Whether the claim of an active job is the one that ran it forward when the undoing began. */
export function isStopping({ extras, start }: Job): boolean {
  return extras?.undo?.stopped === start
}

export function describeUndo(store: Store, job: Job, hasSteps: boolean): DescribedUndo | undefined {
  const { state, cause } = job.extras?.undo ?? {}
  if (state === undefined || cause === undefined) return undefined
  if (!hasSteps) return { state, cause }
  const rows = undosOf(store, job)
  const failed = state === 'failed' && rows.find(row => row.state === 'pending')
  return {
    state,
    cause,
    steps: rows.map(row => ({ name: row.name, state: row === failed ? 'failed' : row.state })),
  }
}
