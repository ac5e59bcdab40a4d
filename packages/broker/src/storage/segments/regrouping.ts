// Finds the batches of a log that are worth copying side by side. Small batches that arrived one at
// a time lie between those of other logs, so a replay takes a read from disk for each.
//
// Nothing records what was copied. A copied group is a run that is too long to be scattered, or it
// lies between two such runs, so it is not chosen again.

import type { BatchIndex } from './batch-index.ts'
import type { BatchInfo, ReadAllowance } from './store-api.ts'
import { standaloneBatchBytes } from './value-layout.ts'

/**
 * A run is what one read gets. It is scattered if it has fewer bytes and fewer batches. A larger
 * batch would again be a run of its own after the copy, and be copied after every start.
 */
const scattered = { bytes: standaloneBatchBytes, batches: 64 }
/** Runs that are larger on average are left alone: producers would wait behind the copies. */
const maxMeanBytes = 8 * 1024
/** With one more run and the log's new batches, a group still fits in one value of a segment. */
const groupBytes = 100 * 1024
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
  const isWorth = (runs: number): boolean =>
    group.runs >= runs && group.bytes < group.runs * maxMeanBytes
  for (const { rows, bytes, endOffset } of runsOf(index, from, to)) {
    offset = endOffset
    seen += rows.length
    if (bytes < scattered.bytes && rows.length < scattered.batches) {
      group.rows.push(...rows)
      group.bytes += bytes
      group.runs += 1
      if (group.bytes < groupBytes) continue
    }
    if (isWorth(minRuns.closed)) return chosen()
    group = { offset, rows: [], bytes: 0, runs: 0 }
    if (seen >= stepRows || !allowance.mayRead()) break
  }
  return isWorth(minRuns.open) ? chosen() : { batches: [], nextOffset: group.offset }
}

interface Run {
  readonly rows: number[]
  bytes: number
  endOffset: number
}

/** Ends before a batch that is being replaced, which has no place yet. */
function* runsOf(index: BatchIndex, from: number, to: number): Generator<Run> {
  let run: Run | undefined
  let [sequence, position] = [-1, 0]
  for (let n = index.findPosition(from); n < index.end; n = index.next(n)) {
    if (index.lastOffset(n) >= to || index.sequence(n) < 0) break
    if (
      run === undefined ||
      index.sequence(n) !== sequence ||
      index.offsetInValue(n) !== position
    ) {
      if (run !== undefined) yield run
      run = { rows: [], bytes: 0, endOffset: 0 }
    }
    sequence = index.sequence(n)
    position = index.offsetInValue(n) + index.sizeOf(n)
    run.rows.push(n)
    run.bytes += index.sizeOf(n)
    run.endOffset = index.lastOffset(n) + 1
  }
  if (run !== undefined) yield run
}
