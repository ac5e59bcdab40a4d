// Applies the share group's last state to the records that a queue had before it became a store. It
// says which of them are finished, and how many attempts the others have had (invariant JOB-9).

import type { ShareState, StateRange } from '../../../coordinator/share/core/share-state.ts'
import type { ProducedJob } from '../../state/adapters.ts'
import { kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { digits, quoted } from '../../table/core/key-parts.ts'

export function adoptShareState({ rows }: Store, source: string, { ranges }: ShareState): void {
  for (const range of ranges) rows.write(rangePrefix(source) + digits(range.lastOffset), range)
}

/** Call when all records from before the migration have become jobs. */
export function forgetShareState({ rows }: Store): void {
  rows.deleteAll(kinds.shared)
}

function rangePrefix(source: string): string {
  return kinds.shared + quoted(source)
}

function rangeAt({ meta, rows }: Store, source: string, offset: number): StateRange | undefined {
  if (meta.upgrade === undefined) return undefined
  const [, text] = rows.first(rangePrefix(source), rangePrefix(source) + digits(offset)) ?? []
  const range = text === undefined ? undefined : (JSON.parse(text) as StateRange)
  return range !== undefined && range.firstOffset <= offset ? range : undefined
}

/** Returns the job to add for a record; undefined if the share group has finished it. */
export function withShareState(
  store: Store,
  source: string,
  produced: ProducedJob,
): ProducedJob | undefined {
  const range = rangeAt(store, source, produced.offset)
  if (range?.state === 'acknowledged' || range?.state === 'archived') return undefined
  if (range === undefined) return produced
  const isDying = range.state === 'archiving' && range.notBeforeMs === 0
  return {
    ...produced,
    job: { ...produced.job, runAt: range.notBeforeMs },
    isRetry: true,
    attemptsMade: produced.attemptsMade + range.deliveryCount,
    error: isDying ? (range.error ?? 'the last attempt has failed') : produced.error,
  }
}
