// The database `index` holds the pages of all batch indexes and the checkpoint loaded at start-up
// (decision 53). It is rebuilt from the segments if it is missing or does not match them. Every
// commit leaves it consistent. A key consists of an entry type and a number:
//
//   header      0           the last index record covered, and each segment's live batch count
//   log         log number  the log's offsets, headers of deleted batches, and producer snapshot
//   chunk       page id     the offsets, size and greatest timestamp of a page, and its checksum
//   page        page id     rows as in memory: see batch-row.ts

import { present } from '@klamm/base'
import { type Environment, type Put, type StorageEngine, StorageError } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { seal, unseal } from '../sealed-value.ts'
import type { Page, SavedChunk } from './batch-chunk.ts'
import { rowDoubles } from './batch-row.ts'
import type { RecordedState, RecordPosition } from './index-record.ts'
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
  /** The numbers of logs and pages, stored so that a missing key can be detected. */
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
  /** The batch headers that are retained below the log start offset, encoded as index rows. */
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

  /** Whether the index has been read or written since the start, or since it was dropped. */
  get isInUse(): boolean {
    return this.#open.has(indexName)
  }

  /** Reads the header; undefined if there is no index. Throws StorageError if it is unusable. */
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

  /** Calls `visit` for each saved log. A log's retained headers are valid only during that call. */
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
   * Reads the rows of an index page. If the page is corrupt, this throws a StorageError with the
   * code `io` rather than `corrupt`, because `corrupt` would take the replica offline.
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
    throw new StorageError('io', message, { cause })
  }

  freeBytes(): number {
    return this.#engine().freeBytes()
  }

  commit(puts: readonly Put[]): Promise<void> {
    return this.#environment(indexName).commit(puts)
  }

  /**
   * Marks the index as corrupt. This is synchronous, because a failed broker may be killed at any
   * moment.
   */
  markCorrupt(): void {
    this.#environment(corruptMarkerName)
  }

  /** Removes the index. The next commit creates a new one. */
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
 * Returns the write operation that stores the header, or that deletes the header if `header` is
 * undefined. An index without a header is ignored at startup.
 */
export function headerPut(header: SavedHeader | undefined): Put {
  return sealedPut(keyOf('header', 0), header)
}

/** Returns the write that stores a log's entry, or deletes the entry if `log` is undefined. */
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

/** Adds to `puts` the write that stores `rows` as page `id`. */
export function pagePut(id: number, rows: Float64Array, puts: Put[]): Page {
  const value = new Uint8Array(rows.buffer)
  puts.push({ key: keyOf('page', id), value })
  return { id, rowCount: rows.length / rowDoubles, crc: crc32c(value) }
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
