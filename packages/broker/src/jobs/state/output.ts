// The output of jobs: a row for each write, which never changes (invariant OUT-1). These rows
// count towards the history's bytes, but not towards the job's length: no claim carries them.

import { assert } from '@klamm/base'
import {
  type OutputPiece,
  type OutputWrite,
  outputLimits,
  undoLabel,
  type WrittenOutput,
} from '@klamm/protocol/job-output'
import type { JobRefusal } from '@klamm/protocol/jobs'
import { digits, end, numberAt, quoted } from '../table/core/key-parts.ts'
import { extrasOf, type Job, type Output, saveJob } from './job.ts'
import { detailKey, kinds } from './keys.ts'
import { readStep, stepRowsOf } from './step-rows.ts'
import type { Store } from './store.ts'
import { setTimer } from './timers.ts'
import { newSpans, type PieceRow, VoidOutput } from './void-output.ts'

/** `OutputWrite.keeps`, with the `order` of the job's last end at that time. */
type KeptRow = [stepEnds: number, hashes: string, hasMarks?: true]

/** A job can have 100,000 rows, which are too many for one commit. */
const rowsPerDeletion = 200

const noOutput = { count: 0, length: 0, keptLength: 0, attempt: 1, start: 0, isSuspended: true }

function prefixOf(number: number): string {
  return kinds.output + digits(number)
}

/** Undefined for a job without output, and for one that has not run from `klamm.version` 6 on. */
export function voidOutputOf({ rows, watchers }: Store, job: Job): VoidOutput | undefined {
  const spans = job.extras?.output?.spans
  if (spans === undefined) return undefined
  return new VoidOutput(rows, prefixOf(job.number), spans, {
    put: (key, row) => rows.write(key, row),
    remove: key => rows.delete(key),
    onVoid: () => watchers.emitOutput(job.id),
  })
}

function trackVoids(store: Store, job: Job): VoidOutput | undefined {
  const output = job.extras?.output
  if (output !== undefined && output.spans === undefined) {
    output.spans = newSpans(output, store.rows.first(`${prefixOf(job.number)}s`) !== undefined)
  }
  return voidOutputOf(store, job)
}

export function appendOutput(store: Store, job: Job, write: OutputWrite): true | JobRefusal {
  assert(job.state === 'active', 'only a running job writes output')
  const { values, step, keeps, marks } = write
  const extras = extrasOf(job)
  const output: Output = extras.output ?? { ...noOutput }
  extras.output = output
  const voids = trackVoids(store, job)
  if (write.restarts) restartOutput(store, job)
  if (write.isFirst && step !== undefined) voids?.endCall(step, undefined)
  const length = values.reduce((sum, value) => sum + value.length, 0)
  if (!fits(output, write, length)) {
    saveJob(store, job)
    return { refused: 'MESSAGE_TOO_LARGE', message: `the output of job ${job.id} is full` }
  }
  if (values.length > 0 || write.restarts) {
    output.attempt = attemptOf(store, job) + (write.restarts ? 1 : 0)
    output.start = job.start
    output.isSuspended = undefined
  }
  if (values.length > 0) {
    const attempt = step === undefined ? output.attempt : attemptOfStep(store, job, output, write)
    const row: PieceRow = [attempt, step ?? null, values]
    const after = output.count
    output.count += values.length
    output.length += length
    store.rows.write(`${prefixOf(job.number)}v${digits(output.count)}`, row)
    voids?.add({ after, until: output.count, count: values.length, length }, step)
    voids?.makeRoom(output)
    store.watchers.emitOutput(job.id)
  }
  const { stepEnds = 0 } = extras
  if (keeps) {
    const row: KeptRow = voids && marks ? [stepEnds, keeps, true] : [stepEnds, keeps]
    output.keptLength += keeps.length
    store.rows.write(`${prefixOf(job.number)}k${digits(output.keptLength)}`, row)
  }
  if (keeps || marks !== undefined) voids?.pass(write, stepEnds)
  saveJob(store, job)
  return true
}

function fits(output: Output, write: OutputWrite, length: number): boolean {
  const { values, keeps = '', marks = '' } = write
  const { marksLength = 0, voids = 0 } = output.spans ?? {}
  const valid = validOf(output)
  const count = valid.count + values.length
  return (
    count <= outputLimits.values &&
    valid.length + length <= outputLimits.length &&
    output.keptLength + keeps.length <= count * outputLimits.hashLength &&
    marksLength + marks.length <= outputLimits.marksLength &&
    output.count + values.length <= outputLimits.valuesEver &&
    voids <= outputLimits.voids
  )
}

function validOf({ count, length, spans }: Output): { count: number; length: number } {
  return { count: count - (spans?.voided.count ?? 0), length: length - (spans?.voided.length ?? 0) }
}

/** The handler starts from its top, so its unfinished work is void. The caller saves the job. */
export function restartOutput(store: Store, job: Job): void {
  trackVoids(store, job)?.restart(
    () => new Set([0, ...stepRowsOf(store, job).map(({ order }) => order)]),
  )
}

/** Its values stay valid as long as the end of its step, or with 0 for good. */
export function endUndoOutput(store: Store, job: Job, step: string): void {
  voidOutputOf(store, job)?.endCall(undoLabel(step), readStep(store, job, step)?.order ?? 0)
}

/** What the output adds to a claim of the job. */
export function claimedOutputLength({ extras }: Job): number {
  return (extras?.output?.keptLength ?? 0) + (extras?.output?.spans?.marksLength ?? 0)
}

/** `attemptsMade` does not do: a saved step resets it, and a closed worker does not raise it. */
function attemptOf({ rows }: Store, job: Job): number {
  const { attempt, start, isSuspended } = job.extras?.output ?? noOutput
  if (start === job.start) return attempt
  const failures = detailKey(job.number, 'attempt')
  const failed = job.start === 1 ? 0 : rows.under(failures, 100, failures + digits(start)).length
  return Math.max(attempt + Math.max(failed, isSuspended ? 0 : 1), job.attemptsMade + 1)
}

/** One call of a function has one attempt, whatever happens to other steps meanwhile. */
function attemptOfStep({ rows }: Store, job: Job, output: Output, write: OutputWrite): number {
  const key = `${prefixOf(job.number)}s${quoted(write.step as string)}`
  const last = rows.read<number>(key)
  if (last !== undefined && !write.isFirst) return last
  output.attempt = Math.max(output.attempt, (last ?? 0) + 1)
  rows.write(key, output.attempt)
  return output.attempt
}

/** The job's next claim continues this attempt. The caller saves the job. */
export function suspendOutput(job: Job): void {
  const output = job.extras?.output
  if (output?.start === job.start) output.isSuspended = true
}

/**
 * For an operator's retry: what the handler has written after the end with this `order` is written
 * again. The caller saves the job.
 */
export function reopenOutput(store: Store, job: Job, order: number): void {
  const { rows } = store
  const output = job.extras?.output
  if (output === undefined) return
  if (output.count > 0) output.isSuspended = false
  voidOutputOf(store, job)?.reopen(order)
  for (const [key, text] of rows.under(`${prefixOf(job.number)}k`)) {
    const [stepEnds, hashes] = JSON.parse(text) as KeptRow
    if (stepEnds < order) continue
    rows.delete(key)
    output.keptLength -= hashes.length
  }
}

export function writtenOutputOf(store: Store, job: Job): WrittenOutput | undefined {
  const output = job.extras?.output
  if (output === undefined) return undefined
  const kept = store.rows.readAll<KeptRow>(`${prefixOf(job.number)}k`)
  return {
    ...validOf(output),
    kept: kept.map(([, hashes]) => hashes).join(''),
    keptUntil: kept.findLast(([, , hasMarks]) => !hasMarks)?.[0] ?? -1,
    marks: voidOutputOf(store, job)?.marks(),
    voidCount: output.spans?.voided.count,
  }
}

/** The values after the first `after`, up to about `pieceLength`. */
export function readPieces(
  { rows }: Store,
  job: Job,
  after: number,
): { pieces: OutputPiece[]; length: number } {
  const prefix = `${prefixOf(job.number)}v`
  const pieces: OutputPiece[] = []
  let length = 0
  rows.tree.scan(prefix + digits(after + 1), prefix + end, (key, value) => {
    const [attempt, step, values] = JSON.parse(value) as PieceRow
    const last = numberAt(key)
    pieces.push([last, attempt, step, values.slice(Math.max(0, values.length - (last - after)))])
    length += value.length
    return length < outputLimits.pieceLength
  })
  return { pieces, length }
}

export function deleteOutput(store: Store, job: Job): void {
  if (job.extras?.output !== undefined) deleteOutputRows(store, prefixOf(job.number))
}

/** Deletes some rows of a job that is gone, and sets a timer for the others. */
export function deleteOutputRows(store: Store, prefix: string): void {
  const keys: string[] = []
  store.rows.tree.scan(prefix, prefix + end, (key, value) => {
    store.rows.charge(value.length >> 4)
    return keys.push(key) < rowsPerDeletion
  })
  for (const key of keys) store.rows.delete(key)
  if (keys.length === rowsPerDeletion) setTimer(store, store.nowMs, prefix)
}
