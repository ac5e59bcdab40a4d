// Reads a whole data directory and reports any corruption.

import { StorageError } from '@klamm/base/env'
import { storedBatches } from '../storage/segments/stored-batch.ts'
import { StoredData, type StoredReplica } from './stored-data.ts'

export interface DirectoryReport {
  readonly path: string
  /** Undefined if the broker id and cluster id stored in the directory cannot be read. */
  readonly brokerId: number | undefined
  readonly clusterId: string | undefined
  readonly partitions: number
  /** Number of batches that were read and found intact. */
  readonly batches: number
  readonly bytes: number
  readonly problems: readonly DirectoryProblem[]
}

/**
 * A problem found in the directory. `topic` and `partition` are set if the problem concerns a
 * partition. Offsets are inclusive, and absent if unknown.
 */
export interface DirectoryProblem {
  readonly topic?: string
  readonly partition?: number
  readonly firstOffset?: number
  readonly lastOffset?: number
  readonly message: string
}

export interface CheckOptions {
  /** Called after each partition with the number checked so far and the total. */
  readonly onProgress?: (done: number, total: number) => void
}

/**
 * Checks a data directory without modifying it. The reported problems are not repaired here; a
 * broker handles them when it starts on the directory. Rejects with a StorageError with code
 * `inUse` if a broker is using the directory, or `foreign` if the path is not a data directory.
 */
export async function checkDataDirectory(
  path: string,
  { onProgress }: CheckOptions = {},
): Promise<DirectoryReport> {
  await using data = await StoredData.open(path)
  const problems: DirectoryProblem[] = data.damages.map(message => ({ message }))
  let [batches, bytes] = [0, 0]
  for (const [i, replica] of data.replicas.entries()) {
    const found = checkReplica(data, replica)
    problems.push(...found.problems)
    batches += found.batches
    bytes += found.bytes
    onProgress?.(i + 1, data.replicas.length)
  }
  const { brokerId, clusterId } = data.meta ?? {}
  const partitions = data.replicas.length
  return { path, brokerId, clusterId, partitions, batches, bytes, problems }
}

/** A range of consecutive offsets. */
interface Span {
  readonly first: number
  last: number
}

function checkReplica({ segments }: StoredData, replica: StoredReplica) {
  const { state, topic, partition, error } = replica
  const { index } = state
  const damaged: Span[] = []
  let [batches, bytes] = [0, 0]
  for (let n = state.first; n < index.end; n = index.next(n)) {
    try {
      storedBatches(segments, index, [n], topic)
      batches += 1
      bytes += index.sizeOf(n)
    } catch (cause) {
      if (!(cause instanceof StorageError)) throw cause
      addTo(damaged, index.baseOffset(n), index.lastOffset(n))
    }
  }
  // Compaction leaves gaps between offsets, so a gap alone does not prove that data was lost.
  // Report gaps as missing data only if recovery of the log failed with `error`.
  const missing = error === undefined ? [] : gapsOf(replica)
  const of = (spans: readonly Span[], message: string): DirectoryProblem[] =>
    spans.map(({ first, last }) => {
      return { topic, partition, firstOffset: first, lastOffset: last, message }
    })
  const problems = [...of(damaged, 'damaged'), ...of(missing, 'missing')]
  if (error !== undefined && problems.length === 0) {
    problems.push({ topic, partition, message: error.message })
  }
  return { problems, batches, bytes }
}

function gapsOf({ state }: StoredReplica): Span[] {
  const { index, startOffset, endOffset, cleanEndOffset } = state
  const gaps: Span[] = []
  let next = startOffset
  for (let n = state.first; n < index.end; n = index.next(n)) {
    if (index.baseOffset(n) > next) addTo(gaps, next, index.baseOffset(n) - 1)
    next = index.lastOffset(n) + 1
  }
  if (endOffset > next) addTo(gaps, next, endOffset - 1)
  return gaps.filter(({ last }) => last >= cleanEndOffset)
}

function addTo(spans: Span[], first: number, last: number): void {
  const before = spans.at(-1)
  if (before !== undefined && before.last + 1 === first) before.last = last
  else spans.push({ first, last })
}
