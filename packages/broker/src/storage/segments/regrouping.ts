// Finds the batches of a log that are worth copying side by side. Small batches that arrived one at
// a time lie between those of other logs, so a replay takes a read from disk for each.
//
// Nothing records what was copied. A copied group has a run that is too long to be scattered, or it
// lies between two such runs, so it is not chosen again.

import type { BatchIndex } from './batch-index.ts'
import type { BatchInfo, ReadAllowance } from './store-api.ts'

/** A run is what one read gets. It is scattered if it has fewer bytes and fewer batches. */
const scattered = { bytes: 64 * 1024, batches: 64 }
/** Producers' commits wait behind a group, and requests behind the reads of its runs. */
const groupBytes = { fewRuns: 320 * 1024, manyRuns: 100 * 1024 }
/** From this size on, a batch is not copied only because an index record precedes it. */
const ownReadBytes = 8 * 1024
/** Copying fewer runs would gain little. A group that can still grow waits for more. */
const minRuns = { closed: 8, open: scattered.batches }
/** The rows after which a search ends, once it is between two groups. */
const stepRows = 1_024

export interface Group {
  /** Empty if there is nothing to copy before `nextOffset`. */
  readonly batches: readonly BatchInfo[]
  readonly nextOffset: number
}

/** Searches the durable batches in [from, to). `from` should be the end of an earlier search. */
export function nextGroup(
  index: BatchIndex,
  { from, to }: { readonly from: number; readonly to: number },
  allowance: ReadAllowance,
): Group {
  let group = { offset: from, rows: [] as number[], bytes: 0, runs: 0 }
  let [offset, seen] = [from, 0]
  const chosen = (): Group => ({ batches: group.rows.map(n => index.info(n)), nextOffset: offset })
  for (const { rows, bytes, endOffset } of runsOf(index, from, to)) {
    offset = endOffset
    seen += rows.length
    if (bytes < scattered.bytes && rows.length < scattered.batches) {
      group.rows.push(...rows)
      group.bytes += bytes
      group.runs += 1
      if (group.bytes >= groupBytes[group.runs < minRuns.open ? 'fewRuns' : 'manyRuns'])
        return chosen()
    } else if (group.runs >= minRuns.closed) return chosen()
    else {
      group = { offset, rows: [], bytes: 0, runs: 0 }
      if (seen >= stepRows || !allowance.mayRead()) break
    }
  }
  return group.runs >= minRuns.open ? chosen() : { batches: [], nextOffset: group.offset }
}

interface Run {
  readonly rows: number[]
  bytes: number
  endOffset: number
}

/**
 * Ends before a batch that is being replaced, which has no place yet. A commit stores a log's large
 * batches apart from its small ones, so a run can go on in two places.
 */
function* runsOf(index: BatchIndex, from: number, to: number): Generator<Run> {
  let run: Run | undefined
  let [last, other] = [nowhere, nowhere]
  for (let n = index.findPosition(from); n < index.end; n = index.next(n)) {
    if (index.lastOffset(n) >= to || index.sequence(n) < 0) break
    const end = { sequence: index.sequence(n), position: index.offsetInValue(n) + index.sizeOf(n) }
    const goesOn = follows(index, n, last)
    if (run === undefined || !(goesOn || follows(index, n, other))) {
      if (run !== undefined) yield run
      run = { rows: [], bytes: 0, endOffset: 0 }
    }
    if (!goesOn) other = last
    last = end
    run.rows.push(n)
    run.bytes += index.sizeOf(n)
    run.endOffset = index.lastOffset(n) + 1
  }
  if (run !== undefined) yield run
}

const nowhere = { sequence: Number.NEGATIVE_INFINITY, position: 0 }

/** Whether a batch lies right after the end of another. Consecutive keys are adjacent on disk. */
function follows(index: BatchIndex, n: number, end: typeof nowhere): boolean {
  const distance = index.sequence(n) - end.sequence
  if (index.offsetInValue(n) > 0) return distance === 0 && index.offsetInValue(n) === end.position
  return distance === 1 || (distance === 2 && index.sizeOf(n) >= ownReadBytes)
}
