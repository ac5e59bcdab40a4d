// Finds the records that a producer sent to a schedule topic but that would have no effect. A
// schedule topic stores delayed jobs, and a tombstone cancels a job. Duplicate jobs have no effect,
// and neither do tombstones with no job to cancel. The leader drops such records and reports them
// to the producer.

import { type Entry, isWaiting } from './schedule-index.ts'

type IdState = Pick<Entry, 'kind' | 'dedupEndMs' | 'openTransactionRecords'>

/**
 * Decides which records of one produced batch have no effect and can be dropped. Create one
 * instance per batch, because the decision on a record depends on the records before it.
 */
export class BatchAdmission {
  readonly #entryOf: (id: string) => Entry
  readonly #wallMs: number
  readonly #changed = new Map<string, IdState>()

  /** `entryOf` looks up a job id in the schedule topic's index, which must cover the whole log. */
  constructor(entryOf: (id: string) => Entry, wallMs: number) {
    this.#entryOf = entryOf
    this.#wallMs = wallMs
  }

  /** Whether the record at `offset` is a waiting job, and no later record is about to change it. */
  isWaitingAt(id: string, offset: number): boolean {
    if (this.#changed.has(id)) return false
    const entry = this.#entryOf(id)
    return isScheduled(entry) && entry.offset === offset && entry.openTransactionRecords === 0
  }

  /** In an inbox: whether only the store can tell if a record with this id is a duplicate. */
  dependsOnStore(id: string): boolean {
    return !this.#changed.has(id) && mayBeFreeInStore(this.#entryOf(id), this.#wallMs)
  }

  /**
   * Returns false if the delayed job is a duplicate. Only a job that sets `dedupMs` can be a
   * duplicate. Any other job replaces an earlier job with the same id.
   */
  admitsJob(id: string, dedupMs: number | undefined): boolean {
    if (dedupMs !== undefined) {
      const state = this.#stateOf(id)
      if (isScheduled(state) || state.dedupEndMs > this.#wallMs) return false
    }
    this.#changed.set(id, { kind: 'job', dedupEndMs: 0, openTransactionRecords: 0 })
    return true
  }

  /**
   * Applies a tombstone for this job id. Returns:
   * - `job` if the tombstone cancels a job that is waiting or is in an open transaction.
   * - `window` if the job has already been moved to its target topic, but its id was still
   *   remembered for deduplication. The id is now forgotten.
   * - `nothing` otherwise.
   */
  cancel(id: string): 'job' | 'window' | 'nothing' {
    const state = this.#stateOf(id)
    this.#changed.set(id, { kind: 'none', dedupEndMs: 0, openTransactionRecords: 0 })
    if (isScheduled(state) || state.openTransactionRecords > 0) return 'job'
    return state.kind === 'dedup' ? 'window' : 'nothing'
  }

  #stateOf(id: string): IdState {
    return this.#changed.get(id) ?? this.#entryOf(id)
  }
}

/** What a job store knows of a key. `waiting`: its job is not due, and has not reserved it. */
export type KeyUse = 'reserved' | 'waiting' | 'free' | 'unknown'

/** Whether the index of an inbox has a key as in use, although its store may not. */
export function mayBeFreeInStore({ kind, dedupEndMs }: IdState, wallMs: number): boolean {
  if (kind === 'job') return dedupEndMs === 0
  return kind === 'note' || (kind === 'dedup' && dedupEndMs > wallMs)
}

/** A job that has moved into a job store is waiting there, as long as it has its note. */
function isScheduled(state: IdState): boolean {
  return isWaiting(state) || state.kind === 'note'
}
