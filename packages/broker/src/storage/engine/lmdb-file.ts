// One LMDB file as the event loop reads it, and the checks that come before LMDB may write to it.
// Everything here throws StorageError, with the code `corrupt` for damage.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { type EnvironmentOptions, StorageError } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { Damage } from './damage.ts'
import { isOutOfDescriptors } from './descriptors.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { ReadableFile, unlessDamaged } from './readable-file.ts'
import { checkFreeList, checkHeader, checkTree, type PageSet } from './tree-check.ts'
import { TreeReader } from './tree-reader.ts'

/** Frees a file descriptor for `file`. Returns false if it has none to free. */
type MakeRoom = (file: LmdbFile) => boolean

export class LmdbFile implements Disposable {
  readonly name: string
  readonly path: string
  readonly #options: EnvironmentOptions
  readonly #makeRoom: MakeRoom | undefined
  #file: ReadableFile | undefined
  #reader: TreeReader | undefined
  /** Set while the tree is being checked in the background. */
  #free: PageSet | undefined

  /** `directory` is that of the LMDB environment `name`. The file is opened at its first use. */
  constructor(
    name: string,
    directory: string,
    options: EnvironmentOptions = {},
    makeRoom?: MakeRoom,
  ) {
    this.#makeRoom = makeRoom
    this.name = name
    this.path = join(directory, 'data.mdb')
    this.#options = options
  }

  /** Reads the version that was the newest at the first call since `changed`. */
  read<T>(use: (reader: TreeReader) => T): T {
    return this.#guarded(file => {
      this.#reader ??= new TreeReader(file, { free: this.#free, ...this.#options })
      return use(this.#reader)
    })
  }

  /** Call after each commit. */
  changed(): void {
    this.#reader = undefined
    this.#free = undefined
  }

  /** Checks the header, and that the file is not truncated. This takes constant time. */
  checkHeader(): void {
    this.#guarded(file => {
      if (file.size === 0) throw new Damage(emptyReason)
      checkHeader(file)
      // Other files are short whenever their last commit has freed pages at the end.
      const reason = this.#options.appendOnly === true ? corruptionReasonOf(this.path) : undefined
      if (reason !== undefined) throw new Damage(reason)
    })
  }

  /** Checks every page but the values. Returns false if only the free list or flags are damaged. */
  checkAll(): boolean {
    return this.#guarded(file => {
      const free = unlessDamaged(() => checkFreeList(file))
      checkTree(file, free)
      return free !== undefined
    })
  }

  /** Checks what reads rely on until a thread has checked the tree. */
  checkFreeList(): void {
    this.#free = this.#guarded(checkFreeList)
  }

  /**
   * Checks the pages that appends touch: those on the way to the last leaf, and the free ones.
   * Their number does not grow with the file. Returns false like `checkAll`.
   */
  checkEnd(): boolean {
    const edge = this.read(reader => reader.pathTo(afterAllKeys))
    return this.#guarded(file => {
      const free = unlessDamaged(() => checkFreeList(file))
      if (free === undefined || edge.some(page => free.has(page))) return false
      using pages = new LmdbPages(this.path)
      // A page that appends have freed is an earlier version of a branch or leaf.
      const isReplaced = (page: number): boolean => {
        const key = pages.keyBelow(page)
        const path = key && unlessDamaged(() => this.#reader?.pathTo(key))
        return path?.includes(page) === false
      }
      // Otherwise a crash has interrupted a commit, or the free list names a page that is in use.
      return [...free].every(isReplaced) || unlessDamaged(() => checkTree(file, free)) !== undefined
    })
  }

  /** The next use opens the file again. */
  [Symbol.dispose](): void {
    this.#file?.[Symbol.dispose]()
    this.#file = undefined
    this.#reader = undefined
  }

  #guarded<T>(use: (file: ReadableFile) => T): T {
    try {
      this.#file ??= this.#open()
      return use(this.#file)
    } catch (error) {
      throw readError(this.name, error)
    }
  }

  #open(): ReadableFile {
    for (;;) {
      try {
        return new ReadableFile(this.path)
      } catch (error) {
        if (!isOutOfDescriptors(error) || this.#makeRoom?.(this) !== true) throw error
      }
    }
  }
}

const emptyReason = 'is empty or missing'
const afterAllKeys = new Uint8Array(65).fill(0xff)

/** Converts an error from reading the file `name`. */
export function readError(name: string, cause: unknown): unknown {
  const code = cause instanceof StorageError ? undefined : systemCode(cause)
  if (code === undefined) return cause
  const { message } = cause as Error
  if (code === 'damaged') return new StorageError('corrupt', `${name} ${message}`, { cause })
  const kind = code === 'ENOENT' ? 'corrupt' : isOutOfDescriptors(cause) ? 'busy' : 'io'
  return new StorageError(kind, `reading ${name} failed: ${message}`, { cause })
}

/** Why a file is not a whole LMDB file. Undefined if it is one. */
export function corruptionReasonOf(file: string): string | undefined {
  const { size } = statSync(file)
  if (size === 0) return emptyReason
  using pages = new LmdbPages(file)
  if (pages.metas.length < 2) return 'is not an LMDB file'
  const missing = pages.missingPage()
  if (missing === undefined) return undefined
  if ((missing + 1) * pages.pageBytes <= size) return `has a corrupt page ${missing}`
  return `is truncated to ${size} bytes, but must include page ${missing}`
}

/**
 * Returns how many bytes LMDB is using in this file. The file itself can be larger, because a file
 * that was recycled from a deleted environment keeps its old size.
 */
export function usedBytesOf(file: string): number {
  const allocatedBytes = statSync(file).blocks * 512
  using pages = new LmdbPages(file)
  if (pages.metas.length < 2) return allocatedBytes
  const pageCount = Math.max(...pages.metas.map(({ lastPage }) => lastPage)) + 1
  return Math.min(allocatedBytes, pageCount * pages.pageBytes)
}
