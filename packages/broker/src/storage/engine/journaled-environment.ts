// An append-only LMDB environment behind a journal. A small commit is one write to the journal.
// Any other commit goes to LMDB and takes the journal's puts with it, so LMDB always holds a prefix
// of the keys and the journal the rest. See
// docs/internals/design/storage.md#the-journal.

import { fillFrom } from '@klamm/base'
import { type Environment, type Put, StorageError } from '@klamm/base/env'
import { unlessCorrupt } from '../sealed-value.ts'
import {
  firstKey,
  type JournalPut,
  JournalRecords,
  recordBytes,
  type StoredJournals,
} from './journal-records.ts'
import { hasRoomToApply, type JournalFile, type Journals } from './journals.ts'
import type { LmdbEnvironment } from './lmdb-environment.ts'

interface Journal {
  readonly paths: readonly string[]
  /** Undefined for the journal of an earlier run. */
  readonly file: JournalFile | undefined
  readonly records: JournalRecords
  isWritable: boolean
  /** Set while a commit to LMDB with the journal's puts is in flight. */
  isApplying: boolean
  /**
   * Set if the puts could not be applied when they had to become durable. Resolves when the file
   * is flushed in their place. Only a new commit applies them then: with durability 'os', any other
   * write could go to a segment that recovery takes for flushed.
   */
  kept: Promise<void> | undefined
  isFlushed: boolean
}

export interface JournaledEnvironmentOptions {
  readonly path: string
  /** Journals of an earlier run that were not replayed, as on a full disk or in a reader. */
  readonly leftOver: StoredJournals | undefined
  /** Undefined if the directory is open for reading only. */
  readonly journals?: Journals | undefined
  readonly onClosed?: () => void
}

const done = Promise.resolve()

export class JournaledEnvironment implements Environment {
  readonly name: string
  readonly #lmdb: LmdbEnvironment
  readonly #options: JournaledEnvironmentOptions
  #journal: Journal | undefined
  /** Set if applying the journal would make LMDB follow pages that are damaged or unchecked. */
  readonly #isDamaged: boolean = false
  #inFlight = 0
  /** The latest commit to the journal. */
  #written: Promise<void> = done
  /** The journal that is being created is used only if this is still 'wanted' by then. */
  #creation: 'wanted' | 'unwanted' | undefined
  /** Resolves when the work in the background has ended. Never rejects. */
  #background: Promise<unknown> = done
  #closing: Promise<void> | undefined

  constructor(lmdb: LmdbEnvironment, options: JournaledEnvironmentOptions) {
    this.name = lmdb.name
    this.#lmdb = lmdb
    this.#options = options
    if (options.leftOver === undefined) return
    const { paths, records } = options.leftOver
    const missing = records.filter(record => !isStored(lmdb, firstKey(record)))
    this.#journal = leftOverJournal(paths, missing)
    this.#isDamaged = missing[0] !== undefined && !endsBefore(lmdb, firstKey(missing[0]))
  }

  get hasFailed(): boolean {
    return this.#lmdb.hasFailed
  }

  get hasUnflushedCommits(): boolean {
    const journal = this.#journal
    const isPending = journal !== undefined && journal.records.end > 0 && !journal.isFlushed
    return isPending || this.#lmdb.hasUnflushedCommits
  }

  commit(puts: readonly Put[]): Promise<void> {
    const { journals } = this.#options
    const journal = this.#journal
    const bytes = recordBytes(puts)
    if (journals === undefined || bytes > journals.maxRecordBytes) return this.#commitToLmdb(puts)
    if (journal === undefined) {
      const committed = this.#commitToLmdb(puts)
      const mayCreate = this.#creation === undefined && this.#lmdb.isOpen
      if (mayCreate && journals.isDue(this)) this.#inBackground(this.#create(journals, committed))
      return committed
    }
    // A commit must not become durable before one that is in flight, and LMDB keeps them in order.
    const mayWrite = this.#inFlight === 0 && journal.isWritable && this.#lmdb.isOpen
    const { file, records } = journal
    if (!mayWrite || file === undefined || bytes > records.freeBytes)
      return this.#commitToLmdb(puts)
    try {
      const written = journals.write(file, records.end, records.append(puts), puts)
      if (written === undefined) return done
      this.#inFlight += 1
      this.#written = written.then(this.#onWritten, this.#onWriteFailed)
      return this.#written
    } catch (error) {
      return Promise.reject(this.#lmdb.fail(error))
    }
  }

  readonly #onWritten = (): void => {
    this.#inFlight -= 1
  }

  readonly #onWriteFailed = (error: unknown): never => {
    throw this.#lmdb.fail(error)
  }

  async #commitToLmdb(puts: readonly Put[]): Promise<void> {
    this.#lmdb.ensureOpen()
    if (this.#isDamaged) throw new StorageError('corrupt', `${this.name} is damaged`)
    const journal = hasPutsToApply(this.#journal) ? this.#journal : undefined
    const earlier = this.#written
    if (journal !== undefined) journal.isApplying = true
    this.#inFlight += 1
    try {
      await this.#lmdb.commit(journal === undefined ? puts : [...journal.records.puts(), ...puts])
      await earlier
    } catch (error) {
      throw journal === undefined ? error : this.#lmdb.fail(error)
    } finally {
      this.#inFlight -= 1
    }
    if (journal === undefined) return
    journal.records.clear()
    journal.isApplying = false
    if (journal.kept !== undefined) this.retireJournal()
  }

  async #create(journals: Journals, committed: Promise<void>): Promise<void> {
    this.#creation = 'wanted'
    // The environment's own creation is durable once a commit is.
    await committed
    const file = await journals.create(this.#options.path)
    const isWanted = this.#creation === 'wanted' && this.#closing === undefined
    this.#creation = undefined
    if (file === undefined) return
    const journal: Journal = {
      paths: [file.path],
      file,
      records: new JournalRecords(file.bytes, file.marker),
      isWritable: isWanted,
      isApplying: false,
      kept: undefined,
      isFlushed: false,
    }
    this.#journal = journal
    if (!isWanted) await this.#remove(journal)
  }

  retireJournal(): void {
    if (this.#creation !== undefined) this.#creation = 'unwanted'
    if (this.#journal === undefined || !this.#lmdb.isOpen) return
    this.#journal.isWritable = false
    this.#inBackground(this.#sync())
  }

  /** A failure of `work` has failed the environment, so its next use reports it. */
  #inBackground(work: Promise<void>): void {
    this.#background = Promise.allSettled([this.#background, work]).then(() => {})
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#find(key)?.slice() ?? this.#lmdb.get(key)
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    const value = this.#find(key)
    return value === undefined ? this.#lmdb.copy(key, from, target) : fillFrom(value, from, target)
  }

  #find(key: Uint8Array): Uint8Array | undefined {
    this.#lmdb.ensureOpen()
    return this.#journal?.records.find(key)
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    const puts = this.#journal?.records.puts() ?? []
    const first = puts[0]?.key
    let isComplete = false
    this.#lmdb.visit(from, to, (key, value) => {
      const goesOn = visit(key, value)
      // LMDB gets the journal's puts all at once.
      isComplete = !goesOn || first === undefined || Buffer.compare(key, first) >= 0
      return goesOn
    })
    if (isComplete) return
    for (const { key, value } of puts) {
      if (from !== undefined && Buffer.compare(key, from) < 0) continue
      if ((to !== undefined && Buffer.compare(key, to) >= 0) || !visit(key, value)) return
    }
  }

  isWritable(): boolean {
    return this.#lmdb.isWritable() && !this.#isDamaged
  }

  reserve(bytes: number): Promise<void> {
    return this.#lmdb.reserve(bytes)
  }

  sync(): Promise<void> {
    return this.#sync()
  }

  async #sync(): Promise<void> {
    this.#lmdb.ensureOpen()
    const journal = this.#journal
    if (journal === undefined) return this.#lmdb.sync()
    const drained = this.#drain(journal)
    const isObsolete = !journal.isWritable && !hasPutsToApply(journal)
    await Promise.all([drained, this.#lmdb.sync()])
    if (!isObsolete) return
    const removed = this.#remove(journal)
    this.#inBackground(removed)
    await removed
  }

  /** Passes the journal's puts to LMDB at once. On a full disk, flushes the journal instead. */
  async #drain(journal: Journal): Promise<void> {
    if (hasPutsToApply(journal) && journal.kept === undefined) {
      if (hasRoomToApply(this.#options.path)) return this.#commitToLmdb([])
      journal.isWritable = false
      journal.kept = this.#flush(journal)
    }
    await (journal.kept ?? this.#written)
  }

  async #flush(journal: Journal): Promise<void> {
    await this.#written
    if (journal.file !== undefined) {
      await this.#options.journals?.flush(journal.file).catch(this.#onWriteFailed)
    }
    journal.isFlushed = true
  }

  async #remove(journal: Journal): Promise<void> {
    if (this.#journal !== journal) return
    this.#journal = undefined
    if (journal.file !== undefined) this.#options.journals?.close(journal.file)
    await this.#options.journals?.remove(journal.paths)
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const journal = this.#journal
    const drained = journal !== undefined && this.#lmdb.isOpen ? this.#drain(journal) : done
    const closed = this.#lmdb.close()
    await Promise.allSettled([drained, closed, this.#written])
    await this.#background
    if (journal?.file !== undefined) this.#options.journals?.close(journal.file)
    await Promise.all([drained, closed])
    const isObsolete = journal !== undefined && !hasPutsToApply(journal) && !this.hasFailed
    if (isObsolete) this.#inBackground(this.#remove(journal))
    await this.#background
    this.#options.onClosed?.()
  }
}

function hasPutsToApply(journal: Journal | undefined): boolean {
  return journal !== undefined && journal.records.end > 0 && !journal.isApplying
}

function leftOverJournal(paths: readonly string[], missing: readonly JournalPut[][]): Journal {
  const bytes = missing.reduce((sum, record) => sum + recordBytes(record), 0)
  const records = new JournalRecords(bytes, 0)
  for (const record of missing) records.append(record)
  const state = { isWritable: false, isApplying: false, kept: done, isFlushed: true }
  return { paths, file: undefined, records, ...state }
}

function isStored(lmdb: LmdbEnvironment, key: Uint8Array): boolean {
  return falseIfCorrupt(() => lmdb.get(key) !== undefined)
}

/** Whether a put of `key` is an append. */
function endsBefore(lmdb: LmdbEnvironment, key: Uint8Array): boolean {
  return falseIfCorrupt(() => {
    let isEnd = true
    lmdb.visit(key, undefined, () => {
      isEnd = false
      return false
    })
    return isEnd
  })
}

/** The intact part of a damaged file must stay readable. */
function falseIfCorrupt(read: () => boolean): boolean {
  return unlessCorrupt(read) ?? false
}
