// The storage interface: small, ordered key-value stores ("environments", as in LMDB) with atomic
// commits, implemented by LMDB and the simulated disk. A visible write is not necessarily durable;
// see `commit`.

/**
 * One write within a storage transaction. A null `value` deletes the key. If `value` is an array of
 * buffers, the engine stores their concatenation.
 */
export interface Put {
  /** 1 to 64 bytes; keys are ordered bytewise. */
  readonly key: Uint8Array
  readonly value: Uint8Array | readonly Uint8Array[] | null
}

export interface EnvironmentOptions {
  /** A hint for the size of the memory map; not a quota. */
  readonly expectedBytes?: number
  /**
   * Set if keys are only added, in strictly ascending order, and never deleted. This lets the
   * engine pack pages densely.
   */
  readonly appendOnly?: boolean
  /**
   * Set if the owner builds the store again when it is corrupt. The engine may then check it in the
   * background, and report corruption from any later call, `commit` included.
   */
  readonly isDerived?: boolean
  /**
   * Verifies the checksum of an entry. The engine calls it for the neighbours of a key or range
   * that it looks for, so that a damaged key is not taken for an absent one.
   */
  readonly isIntact?: (key: Uint8Array, value: Uint8Array) => boolean
}

/** One ordered key-value store, called an environment as in LMDB. */
export interface Environment {
  readonly name: string
  /**
   * Applies all puts atomically. Commits take effect in call order. The writes become visible to
   * `get` and `visit` some time before the promise resolves, and are durable (at the engine's
   * durability level) only once it has resolved. Several commits may be in flight.
   *
   * A rejection is fatal: all later calls fail with StorageError and the broker must stop, because
   * visible writes may never become durable.
   */
  commit(puts: readonly Put[]): Promise<void>
  /**
   * For an append-only store of an earlier run: false if damage has left it readable only. Throws
   * StorageError `corrupt` if its newest entries are damaged.
   */
  isWritable?(): boolean
  /** Returns a copy of the value, owned by the caller, or undefined if the key is absent. */
  get(key: Uint8Array): Uint8Array | undefined
  /**
   * Fills `target` with the bytes of the value stored under `key`, starting at byte `from` of the
   * value. Returns false if the key is absent or the value is too short, leaving the contents of
   * `target` unspecified.
   */
  copy(key: Uint8Array, from: number, target: Uint8Array): boolean
  /**
   * Visits the keys in [from, to) in ascending order until the callback returns false. The key and
   * value are valid only until the callback returns. The callback must not write to this store.
   */
  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void
  /**
   * Reserves about `bytes` of disk space, so that this store can still write small, essential data
   * when the disk is full. Writes use up the reserve, and deleting data from the store refills the
   * reserve. Does nothing if the disk has too little free space.
   *
   * Do not call this while a call to `commit` is pending.
   */
  reserve(bytes: number): Promise<void>
  /** Makes all storage commits so far durable, even if the engine does not flush each one. */
  sync(): Promise<void>
  /**
   * For a shutdown: if a derived store is still being checked, ends the check. The commits that
   * wait for it, and all later ones, reject with StorageError `closed`. Reads go on.
   */
  abandonCheck?(): void
  /** Does what `abandonCheck` does, waits for storage commits in flight, then closes. */
  close(): Promise<void>
}

/** `length` bytes of the value of `key` in the store `name`, from its byte `from` on. */
export interface ValuePart {
  readonly name: string
  readonly key: Uint8Array
  readonly from: number
  readonly length: number
}

/** `unknown`: the system cannot tell what its page cache has. */
export type CopyResult = 'copied' | 'uncached' | 'unknown'

/** What an engine offers if its synchronous reads may have to wait for a disk. */
export interface DiskReads {
  /** How often, and for how long in all, this event loop has waited for a synchronous read. */
  readonly waits: { readonly count: number; readonly totalMs: number }
  /** Set if even data that was just written is slow to read, as under an injected fault. */
  readonly isUncached?: boolean
  /**
   * Fills `target` from the start of a part. An append-only store need not be open. A failure
   * counts as `uncached`, and `Environment.copy` reports its cause.
   */
  copy(part: ValuePart, target: Uint8Array, mayWait: boolean): CopyResult
  /** Brings committed parts into the page cache, while the event loop goes on. Never rejects. */
  load(parts: readonly ValuePart[]): Promise<void>
}

/** The durability guarantee that holds once the promise returned by `commit` has resolved. */
export type Durability =
  /** Survives a power cut: flushed before `commit` resolves. */
  | 'fsync'
  /**
   * The data has reached the page cache, so it survives a process crash. Only stores that were
   * opened with `appendOnly` use this level. All other stores behave as with 'fsync'.
   *
   * A power cut may lose the writes that `sync` has not flushed yet, but only in a fixed order. If
   * a write to store "a" is lost, then all later writes to "a" are lost too. So are the unflushed
   * writes to every store whose name sorts after "a".
   */
  | 'os'
  /** No durability: the data is kept in memory or in temporary files. */
  | 'memory'

/** Whether a key-value store with these options flushes its writes before `commit` resolves. */
export function flushesEachCommit(durability: Durability, options: EnvironmentOptions): boolean {
  return durability === 'fsync' || (durability === 'os' && options.appendOnly !== true)
}

/**
 * Manages the key-value stores in one data directory. Only one engine may have a given directory
 * open at a time.
 */
export interface StorageEngine {
  readonly durability: Durability
  /** The size of the file system when the engine was opened. Undefined if that is unknown. */
  readonly deviceBytes?: number | undefined
  /** Undefined while reads never wait. */
  readonly reads?: DiskReads | undefined
  /** Names of the key-value stores that exist, sorted. */
  list(): readonly string[]
  /** Opens a key-value store, creating it if necessary. Names must match `[a-z0-9-]{1,64}`. */
  open(name: string, options?: EnvironmentOptions): Environment
  /** False while `open` would fail for lack of file descriptors. */
  canOpen?(): boolean
  /**
   * Deletes a key-value store, which must already be closed, and frees its disk space.
   * The engine may set the files of a `damaged` one aside, for a person to examine.
   */
  drop(name: string, reason?: 'damaged'): Promise<void>
  /**
   * Sets whether `drop` keeps the file of a deleted key-value store, so that a new store can reuse
   * the file. Only engines that can reuse files have this method.
   */
  keepSpareFiles?(keeps: boolean): void
  /** Removes the files that `drop` has kept for reuse or set aside. Rejects if one stays. */
  removeKeptFiles?(): Promise<void>
  /** Whether a restore has set earlier data aside. It has writes that exist nowhere else. */
  hasReplacedData?(): boolean
  /** Whether an append-only store's file may have bytes that none of its commits has written. */
  mayHaveForeignBytes?(name: string): boolean
  /** Makes that true for good, for a store in which a crash may have interrupted a commit. */
  markForeignBytes?(name: string): void
  /**
   * Lets the engine put a journal in front of append-only stores, which makes small commits
   * cheaper. Only a release that reads journals may open the directory afterwards.
   */
  allowJournal?(): void
  /** Free space on the device that is available to this process. Cheap enough to call often. */
  freeBytes(): number
  /** Throws StorageError if a file in use was deleted. Writes to it would succeed, and be lost. */
  checkFiles?(): void
  /** Bytes free on the device, and bytes used by this engine. */
  usage(): {
    readonly freeBytes: number
    readonly usedBytes: number
    /** Bytes used on the device by all programs. Absent if the engine shares no device. */
    readonly deviceUsedBytes?: number
  }
  close(): Promise<void>
}
