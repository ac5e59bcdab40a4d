// Reads and writes the LMDB database named `index`. This database holds a saved copy of every log's
// batch index, called the checkpoint, which the broker loads at startup. Every write transaction
// leaves the checkpoint consistent. If the checkpoint is missing or does not match the segment
// files, the broker rebuilds it. See docs/internals/design/storage.md#the-batch-index.

// A batch index has one row per batch, and is saved in pages of up to 1024 rows.
// Each database key consists of a type and a number:
//
//   type    number        value
//   header  0             which write to the segment files was the last one before the save, and
//                         how many batches in each segment file are still in use
//   log     numeric id    the log's offsets, headers of deleted batches, and producer snapshot
//   page    page id       the page's rows, in their in-memory layout: see batch-row.ts
//   chunk   page id       a summary of the page: offsets, size, greatest timestamp and checksum

import { present } from '@klamm/base'
import {
  type Environment,
  type Put,
  type StorageEngine,
  StorageError,
  type ValuePart,
} from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { seal, unseal } from '../sealed-value.ts'
import { rowBytes, rowDoubles } from './batch-row.ts'
import { CorruptIndexError } from './corrupt-index-error.ts'
import type { Page, SavedChunk } from './index-chunk.ts'
import type { RecordedState, RecordPosition } from './recorded-state.ts'
import { sequenceKey, sequenceOfKey } from './segments.ts'
import type { LogSnapshot } from './store-api.ts'

export const indexName = 'index'
/** The name of an empty LMDB environment. If it exists at startup, the index is rebuilt. */
const corruptMarkerName = 'index-corrupt'

/**
 * Increment this version whenever the layout of a stored value or snapshot changes. A new version
 * forces a rebuild of the index.
 */
export const indexVersion = 1

const kinds = { header: 1, log: 2, chunk: 3, page: 4 } as const

export interface SavedHeader {
  readonly version: number
  readonly position: RecordPosition
  readonly nextLogNumber: number
  readonly nextPageId: number
  /** How many logs and index pages were saved. Startup uses these counts to detect missing data. */
  readonly logCount: number
  readonly pageCount: number
  readonly segments: readonly SavedSegment[]
}

type SavedSegment = readonly [
  id: number,
  firstSequence: number,
  bytes: number,
  liveCount: number,
  liveBytes: number,
]

export interface SavedLog extends RecordedState {
  readonly id: string
  /**
   * The headers of deleted batches (below the log start offset) that are still needed to rebuild
   * producer state. They are encoded like batch index entries: see batch-row.ts.
   */
  readonly retainedHeaders: Uint8Array
  readonly snapshot: LogSnapshot | undefined
}

export class IndexFile {
  readonly #engine: () => StorageEngine
  readonly #open = new Map<string, Environment>()

  /** `engine` is not called until the index is read or written. */
  constructor(engine: () => StorageEngine) {
    this.#engine = engine
  }

  /** Whether this object has opened the index database. `drop` resets this to false. */
  get isInUse(): boolean {
    return this.#open.has(indexName)
  }

  /**
   * Reads the header of the index checkpoint; undefined if there is no index on disk. Throws
   * StorageError if the index is unusable.
   */
  readHeader(names: readonly string[]): SavedHeader | undefined {
    if (names.includes(corruptMarkerName)) throw unusable('was previously marked as corrupt')
    if (!names.includes(indexName)) return undefined
    const key = keyOf('header', 0)
    const stored = this.#environment(indexName).get(key)
    if (stored === undefined) throw unusable('has no checkpoint')
    const header = unseal(key, stored, 'the index checkpoint') as SavedHeader
    if (header.version === indexVersion) return header
    throw unusable(`has version ${header.version}, not ${indexVersion}`)
  }

  /**
   * Calls `visit` with the saved state of each log. The buffer `log.retainedHeaders` is valid only
   * until `visit` returns.
   */
  readLogs(visit: (number: number, log: SavedLog) => void): void {
    this.#visit('log', (number, value) => visit(number, value as SavedLog))
  }

  readChunks(visit: (logNumber: number, chunk: SavedChunk) => void): void {
    this.#visit('chunk', (id, value) => {
      const [logNumber, rowCount, crc, first, end, ...totals] = value as ChunkNumbers
      const [firstLastOffset, lastOffset, maxTimestamp, sizeBytes, fingerprint] = totals
      const summary = { firstLastOffset, lastOffset, maxTimestamp, sizeBytes, fingerprint }
      visit(logNumber, { page: { id, rowCount, crc }, first, end, summary })
    })
  }

  /**
   * Reads the rows of a batch index page. Throws a StorageError if the page is corrupt. The error
   * code is `io`, because the index can be rebuilt and no records are lost. The code `corrupt`
   * would needlessly take the replica offline.
   */
  readPage({ id, rowCount, crc }: Page): Float64Array {
    const rows = new Float64Array(rowCount * rowDoubles)
    const bytes = new Uint8Array(rows.buffer)
    let cause: unknown
    try {
      const environment = present(this.#open.get(indexName), 'the index database is not open')
      if (environment.copy(keyOf('page', id), 0, bytes) && crc32c(bytes) === crc) return rows
    } catch (error) {
      if (error instanceof StorageError && error.code === 'closed') throw error
      cause = error
    }
    const message =
      `page ${id} of the batch index is missing or corrupt. No records were lost: restart the ` +
      'broker, which rebuilds the index from the segments'
    throw new CorruptIndexError('io', message, { cause })
  }

  freeBytes(): number {
    return this.#engine().freeBytes()
  }

  async commit(puts: readonly Put[]): Promise<void> {
    try {
      await this.#environment(indexName).commit(puts)
    } catch (cause) {
      if (!(cause instanceof StorageError) || cause.code !== 'corrupt') throw cause
      throw new CorruptIndexError('io', `the batch ${cause.message}; no records were lost`, {
        cause,
      })
    }
  }

  /**
   * Marks the index as corrupt. This is synchronous, because a failed broker may be killed at any
   * moment.
   */
  markCorrupt(): void {
    this.#environment(corruptMarkerName)
  }

  /** Deletes the index database from disk. The next call of `commit()` creates a new one. */
  async drop(): Promise<void> {
    await this.close()
    this.#open.clear()
    const names = this.#engine().list()
    for (const name of [indexName, corruptMarkerName]) {
      if (names.includes(name)) await this.#engine().drop(name)
    }
  }

  async close(): Promise<void> {
    for (const environment of this.#open.values()) await environment.close()
  }

  #environment(name: string): Environment {
    const environment = this.#open.get(name) ?? this.#engine().open(name, { isDerived: true })
    this.#open.set(name, environment)
    return environment
  }

  #visit(kind: 'log' | 'chunk', visit: (number: number, value: unknown) => void): void {
    const [from, to] = [Uint8Array.of(kinds[kind]), Uint8Array.of(kinds[kind] + 1)]
    this.#environment(indexName).visit(from, to, (key, value) => {
      visit(sequenceOfKey(key.subarray(1)), unseal(key, value, 'the index checkpoint'))
      return true
    })
  }
}

/**
 * Returns the write operation that stores the header of the index checkpoint, or that deletes it if
 * `header` is undefined. An index without a header is ignored at startup.
 */
export function headerPut(header: SavedHeader | undefined): Put {
  return sealedPut(keyOf('header', 0), header)
}

/**
 * Returns the write operation that saves one log's state (offsets, producer snapshot and so on) in
 * the index database, or that deletes the saved state if `log` is undefined.
 */
export function logPut(number: number, log: SavedLog | undefined): Put {
  return sealedPut(keyOf('log', number), log)
}

type Five = [number, number, number, number, number]
type ChunkNumbers = [...Five, ...Five]

export function chunkPut(logNumber: number, { page, first, end, summary }: SavedChunk): Put {
  const { firstLastOffset, lastOffset, maxTimestamp, sizeBytes, fingerprint } = summary
  const totals: Five = [firstLastOffset, lastOffset, maxTimestamp, sizeBytes, fingerprint]
  const numbers: ChunkNumbers = [logNumber, page.rowCount, page.crc, first, end, ...totals]
  return sealedPut(keyOf('chunk', page.id), numbers)
}

/**
 * Prepares to save batch index rows as one page, under the key `id`: appends the write operation to
 * `puts`, and returns the page's id, row count and checksum.
 */
export function pagePut(id: number, rows: Float64Array, puts: Put[]): Page {
  const value = new Uint8Array(rows.buffer)
  puts.push({ key: keyOf('page', id), value })
  return { id, rowCount: rows.length / rowDoubles, crc: crc32c(value) }
}

export function pagePart({ id, rowCount }: Page): ValuePart {
  return { name: indexName, key: keyOf('page', id), from: 0, length: rowCount * rowBytes }
}

export function pageDeletes(id: number): Put[] {
  return [keyOf('chunk', id), keyOf('page', id)].map(key => ({ key, value: null }))
}

/** The error for an index that cannot be used at startup. */
export function unusable(reason: string): StorageError {
  return new StorageError('corrupt', `the batch index ${reason}`)
}

function sealedPut(key: Uint8Array, value: unknown): Put {
  return { key, value: value === undefined ? null : seal(key, value) }
}

function keyOf(kind: keyof typeof kinds, number: number): Uint8Array {
  const key = new Uint8Array(9)
  key[0] = kinds[kind]
  key.set(sequenceKey(number), 1)
  return key
}
