// Has the store confirm the duplicates of one batch that is produced to its inbox. The index knows
// that a key was used, but only the store knows whether a cancellation or the like has freed it.

import {
  headerBytes,
  jobHeaders,
  openRecords,
  RecordsError,
  readBatchHeader,
} from '@klamm/protocol'
import { type KeyUse, mayBeFreeInStore } from './core/batch-admission.ts'
import type { ScheduleIndex } from './core/schedule-index.ts'
import type { Inbox } from './inbox.ts'
import { batchLimits } from './produced-batch.ts'
import { idOf, maxBatchHeaders } from './schedule-records.ts'

/** The store is asked again if a key's entry has changed meanwhile. */
const maxRounds = 3

export class DuplicateCheck {
  /** Those of the records with `klamm.dedup`, by their id in the index. */
  readonly #keys: ReadonlyMap<string, Uint8Array>
  /** An answer holds for the entry at `offset`. */
  readonly #answers = new Map<string, { offset: number; use: KeyUse }>()
  #asking: Promise<void> | undefined
  #rounds = 0

  constructor(batch: Uint8Array) {
    this.#keys = deduplicatedKeysOf(batch)
  }

  /** Await the result, and call again until it is undefined. */
  ask(inbox: Inbox, index: ScheduleIndex, wallMs: number): Promise<void> | undefined {
    if (this.#asking !== undefined || this.#rounds === maxRounds) return this.#asking
    const open = [...this.#keys].flatMap(([id, key]) => {
      const entry = index.get(id)
      const isOpen =
        mayBeFreeInStore(entry, wallMs) && this.#answers.get(id)?.offset !== entry.offset
      return isOpen ? { id, key, offset: entry.offset } : []
    })
    if (open.length === 0) return undefined
    this.#rounds += 1
    this.#asking = inbox.usesOf(open.map(({ key }) => key)).then(answers => {
      for (const [i, { id, offset }] of open.entries()) {
        this.#answers.set(id, { offset, use: answers[i] ?? 'unknown' })
      }
      this.#asking = undefined
    })
    return this.#asking
  }

  /** Unknown if the store has not answered for the entry at `offset`. */
  useOf(id: string, offset: number): KeyUse {
    const answer = this.#answers.get(id)
    return answer?.offset === offset ? answer.use : 'unknown'
  }
}

/** Stops where `checkProducedBatch` will reject the batch. */
function deduplicatedKeysOf(batch: Uint8Array): Map<string, Uint8Array> {
  const keys = new Map<string, Uint8Array>()
  try {
    const header = readBatchHeader(batch)
    if (header.recordCount > batchLimits.records) return keys
    const cursor = openRecords(batch, header, batchLimits.decompressedBytes)
    for (let headerCount = 0; cursor.next();) {
      headerCount += cursor.headerCount
      if (headerCount > maxBatchHeaders) break
      const { key } = cursor
      if (key === null || headerBytes(cursor.headers(), jobHeaders.dedup) === undefined) continue
      // A view would keep the decompressed batch in memory.
      keys.set(idOf(key), new Uint8Array(key))
    }
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
  }
  return keys
}
