// The simulated StorageEngine, through which one process accesses its machine's disk. Storage
// commits (transactions of the engine) first become visible to reads and later become durable.
// Flushes take time and can fail, and one flush covers all commits that are waiting when it starts.

import { assert, compareBytes, concatBytes, fillFrom } from '@klamm/base'
import {
  type Durability,
  type Environment,
  type EnvironmentOptions,
  flushesEachCommit,
  type Put,
  type StorageEngine,
  StorageError,
} from '@klamm/base/env'
import type { DiskFile, SimDisk, StoredPut } from './disk.ts'
import type { Gate } from './gate.ts'
import { SimReads } from './reads.ts'

/** Records an event in the node's trace. */
export type RecordEvent = (kind: string, detail: string) => void

export class SimStorage implements StorageEngine {
  readonly durability: Durability
  readonly reads: SimReads | undefined
  readonly #disk: SimDisk
  readonly #gate: Gate
  readonly #record: RecordEvent
  readonly #open = new Map<string, SimEnvironment>()
  #isClosed = false

  constructor(disk: SimDisk, gate: Gate, record: RecordEvent) {
    this.#disk = disk
    this.#gate = gate
    this.#record = record
    this.durability = disk.options.durability
    this.reads = disk.options.reads && new SimReads(disk, gate, disk.options.reads)
    disk.lock(gate)
    if (this.durability === 'memory') disk.replace()
  }

  list(): readonly string[] {
    return this.#disk.names
  }

  open(name: string, options: EnvironmentOptions = {}): Environment {
    assert(/^[a-z0-9-]{1,64}$/.test(name), 'a database name must match [a-z0-9-]{1,64}', () => name)
    if (this.#isClosed) throw new StorageError('closed', 'the engine is closed')
    assert(!this.#open.has(name), 'a database must not be opened twice', () => name)
    const environment = new SimEnvironment({
      name,
      disk: this.#disk,
      file: this.#disk.file(name),
      gate: this.#gate,
      reads: this.reads,
      record: this.#record,
      isAppendOnly: options.appendOnly === true,
      durability: flushesEachCommit(this.durability, options) ? 'fsync' : this.durability,
      onClosed: () => this.#open.delete(name),
    })
    this.#open.set(name, environment)
    return environment
  }

  async drop(name: string): Promise<void> {
    assert(!this.#open.has(name), 'an open database must not be dropped', () => name)
    await new Promise<void>(resolve => {
      this.#gate.after(this.#disk.flushMs(0), () => {
        this.#disk.remove(name)
        this.#record('drop', name)
        resolve()
      })
    })
  }

  freeBytes(): number {
    return this.#disk.freeBytes
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    return { freeBytes: this.freeBytes(), usedBytes: this.#disk.usedBytes }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#open.values()].map(environment => environment.close()))
    this.#disk.unlock(this.#gate)
  }
}

interface EnvironmentContext {
  readonly name: string
  readonly disk: SimDisk
  readonly file: DiskFile
  readonly gate: Gate
  readonly reads: SimReads | undefined
  readonly record: RecordEvent
  readonly isAppendOnly: boolean
  readonly durability: Durability
  readonly onClosed: () => void
}

/** A promise that never settles, returned for the storage commits of a dead process. */
const never = new Promise<void>(() => {})

/**
 * A caller that is waiting for database transactions to be written or flushed. Transactions are
 * numbered consecutively, and `upTo` is the number of the last transaction that the caller needs.
 */
interface Waiting {
  readonly upTo: number
  readonly isForFlush: boolean
  readonly resolve: () => void
  readonly reject: (error: StorageError) => void
}

class SimEnvironment implements Environment {
  readonly name: string
  readonly #context: EnvironmentContext
  readonly #file: DiskFile
  #waiting: Waiting[] = []
  #isWriting = false
  #isClosed = false
  /**
   * The disk space set aside by `reserve`. A transaction of at most this size succeeds even if the
   * disk is full.
   */
  #spareBytes = 0
  #failure: StorageError | undefined
  #whenIdle: PromiseWithResolvers<void> | undefined

  constructor(context: EnvironmentContext) {
    this.name = context.name
    this.#context = context
    this.#file = context.file
  }

  async commit(puts: readonly Put[]): Promise<void> {
    const { disk, gate, record, durability } = this.#context
    this.#throwIfUnusable()
    if (!gate.isAlive) return never
    const stored = puts.map(put => this.#toStoredPut(put))
    let bytes = 0
    for (const put of stored) bytes += put.key.length + (put.value?.length ?? 0)
    if (bytes > Math.max(disk.freeBytes, this.#spareBytes)) {
      this.#fail(new StorageError('full', `no space left for ${bytes} bytes in ${this.name}`))
      this.#throwIfUnusable()
    }
    if (stored.length > 0) {
      this.#file.pending.push({ puts: stored, bytes, isResolved: false })
      record('commit', `${this.name} ${this.#lastCommit} ${bytes}`)
      const { maxVisibleMs } = disk.options
      if (maxVisibleMs === 0) this.#revealOne()
      else gate.after(disk.random.float() * maxVisibleMs, () => this.#revealOne())
    }
    return this.#wait(durability === 'fsync')
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#peek(key)?.slice()
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    return fillFrom(this.#peek(key), from, target)
  }

  #peek(key: Uint8Array): Uint8Array | undefined {
    this.#throwIfUnusable()
    const value = this.#file.visible.get(key)
    if (value !== undefined) this.#context.reads?.read(this.name, value)
    return value
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    this.#throwIfUnusable()
    this.#file.visible.visit(from, to, visit)
  }

  async reserve(bytes: number): Promise<void> {
    this.#throwIfUnusable()
    if (this.#context.disk.freeBytes >= bytes) this.#spareBytes = bytes
  }

  async sync(): Promise<void> {
    this.#throwIfUnusable()
    return this.#context.gate.isAlive ? this.#wait(true) : never
  }

  async close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true
      this.#whenIdle = Promise.withResolvers()
      this.#settleIfIdle()
    }
    await this.#whenIdle?.promise
  }

  /** The sequence number of the latest storage commit. */
  get #lastCommit(): number {
    return this.#file.durableCount + this.#file.pending.length
  }

  #throwIfUnusable(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isClosed) throw new StorageError('closed', `${this.name} is closed`)
  }

  #toStoredPut(put: Put): StoredPut {
    assert(put.key.length >= 1 && put.key.length <= 64, 'a key must be 1 to 64 bytes')
    if (this.#context.isAppendOnly) {
      assert(put.value !== null, 'keys must not be deleted from an append-only database')
    }
    // `slice` cannot be used to copy the key, because on a Buffer it returns a view.
    const key = new Uint8Array(put.key)
    if (put.value === null) return { key, value: null }
    const parts = put.value instanceof Uint8Array ? [put.value] : put.value
    const value = concatBytes(parts)
    this.#context.reads?.touch(value)
    return { key, value }
  }

  #revealOne(): void {
    const commit = this.#file.pending[this.#file.visibleCount]
    if (commit === undefined) return
    if (this.#context.isAppendOnly) {
      let last = this.#file.visible.lastKey
      for (const { key } of commit.puts) {
        const isAbove = last === undefined || compareBytes(last, key) < 0
        assert(isAbove, 'keys of an append-only database must increase', () => this.name)
        last = key
      }
    }
    this.#file.reveal()
  }

  #wait(isForFlush: boolean): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.push({ upTo: this.#lastCommit, isForFlush, resolve, reject })
    this.#write()
    return promise
  }

  /**
   * Starts a simulated disk write or flush, unless one is already running. The operation covers
   * every transaction that has been submitted so far.
   */
  #write(): void {
    const { disk, gate } = this.#context
    if (this.#isWriting || this.#waiting.length === 0 || this.#failure !== undefined) return
    this.#isWriting = true
    const upTo = this.#lastCommit
    const isFlush = this.#waiting.some(waiting => waiting.isForFlush)
    let bytes = 0
    for (const commit of this.#file.pending) if (!commit.isResolved) bytes += commit.bytes
    gate.after(isFlush ? disk.flushMs(bytes) : disk.writeMs(bytes), () => {
      this.#isWriting = false
      this.#written(upTo, isFlush)
      this.#write()
      this.#settleIfIdle()
    })
  }

  #written(upTo: number, isFlush: boolean): void {
    if (this.#failure !== undefined) return
    const { disk, record, durability } = this.#context
    // With durability 'memory', nothing is ever flushed. So treat a database transaction as durable
    // as soon as it is written.
    const unflushed = durability === 'memory' ? 'done' : 'lost'
    const outcome = isFlush ? disk.flushOutcome() : unflushed
    record(isFlush ? 'flush' : 'write', `${this.name} ${upTo} ${outcome}`)
    if (outcome === 'failed') {
      this.#fail(new StorageError('io', `flushing ${this.name}: input/output error`))
      return
    }
    if (outcome === 'done') this.#file.makeDurable(upTo - this.#file.durableCount)
    const resolvedCount = upTo - this.#file.durableCount
    for (const commit of this.#file.pending.slice(0, resolvedCount)) commit.isResolved = true
    while (this.#file.visibleCount < resolvedCount) this.#revealOne()
    for (;;) {
      const first = this.#waiting[0]
      if (first === undefined || first.upTo > upTo || (first.isForFlush && !isFlush)) return
      this.#waiting.shift()
      first.resolve()
    }
  }

  #fail(error: StorageError): void {
    this.#failure = error
    for (const waiting of this.#waiting.splice(0)) waiting.reject(error)
    this.#settleIfIdle()
  }

  #settleIfIdle(): void {
    if (!this.#isClosed || this.#isWriting || this.#waiting.length > 0) return
    this.#context.onClosed()
    this.#whenIdle?.resolve()
  }
}
