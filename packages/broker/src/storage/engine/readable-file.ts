// Reads a file, and tells a bad block from a volume that is away for a moment. Both are EIO, but
// only the first is damage, for which a replica is given up. A disk thread loads this module.

import { closeSync, fstatSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { unlessThrown } from '@klamm/base'
import type { CopyResult } from '@klamm/base/env'
import { elapsedMs } from '@klamm/base/real-time'
import { Damage } from './damage.ts'
import { pageCache, pageCacheIfOpen } from './page-cache.ts'

/** The reads of this thread that have waited for the disk. */
export const readWaits = { count: 0, totalMs: 0 }

/** Where the kernel is not asked, a read that takes longer than this counts as a wait. */
const quick = { ms: 0.25, bytesPerMs: 512 * 1024 }

/** Thrown through the readers of a tree, which keep no half-read page. */
const refused = new Error('the read would wait for the disk')
/** Set while `withoutWaiting` runs, to its result if a read is refused. */
let refusal: CopyResult | undefined

/** Runs `read`, but ends it at the first read of a file that the page cache may not serve. */
export function withoutWaiting(read: () => CopyResult): CopyResult {
  refusal = 'unknown'
  try {
    return read()
  } catch (error) {
    if (error === refused) return refusal
    throw error
  } finally {
    refusal = undefined
  }
}

export const readsMayWait = (): boolean => refusal === undefined

export class ReadableFile implements Disposable {
  readonly #path: string
  readonly descriptor: number
  #readsAhead = true
  /** False once the file system has refused to tell what is cached. */
  #canAsk = true

  constructor(path: string) {
    this.#path = path
    this.descriptor = openSync(path, 'r')
  }

  get size(): number {
    return fstatSync(this.descriptor).size
  }

  /**
   * Fills `target` with the bytes from `position` on. Returns false if the file ends before. Throws
   * Damage if a read fails with EIO again after the volume has completed a write.
   */
  read(position: number, target: Uint8Array): boolean {
    try {
      return this.#read(position, target)
    } catch (error) {
      if (!isEio(error)) throw error
    }
    const isVolumeUp = acceptsWrites(dirname(this.#path))
    try {
      return this.#read(position, target)
    } catch (cause) {
      if (!isVolumeUp || !isEio(cause)) throw cause
      throw new Damage(`has a bad block in the ${target.length} bytes at ${position}`, { cause })
    }
  }

  #read(position: number, target: Uint8Array): boolean {
    const cached = this.#readCached(position, target)
    if (cached === 'copied') return true
    if (refusal !== undefined) {
      refusal = cached
      throw refused
    }
    const startMs = elapsedMs()
    let done = 0
    while (done < target.length) {
      const count = readSync(this.descriptor, target, done, target.length - done, position + done)
      if (count === 0) break
      done += count
    }
    const ms = elapsedMs() - startMs
    if (cached === 'uncached' || ms >= quick.ms + done / quick.bytesPerMs) {
      readWaits.count += 1
      readWaits.totalMs += ms
    }
    return done === target.length
  }

  #readCached(position: number, target: Uint8Array): CopyResult {
    const cache = refusal === undefined ? pageCacheIfOpen() : pageCache()
    if (cache === undefined || !this.#canAsk) return 'unknown'
    if (refusal !== undefined && this.#readsAhead) {
      this.#readsAhead = false
      cache.turnOffReadAhead(this.descriptor)
    }
    const result = cache.read(this.descriptor, position, target)
    this.#canAsk = result !== 'unknown'
    return result
  }

  [Symbol.dispose](): void {
    closeSync(this.descriptor)
  }
}

export function unlessDamaged<T>(read: () => T): T | undefined {
  return unlessThrown(Damage, read)
}

function isEio(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'EIO'
}

function acceptsWrites(directory: string): boolean {
  const probe = join(directory, '.probe')
  try {
    writeFileSync(probe, 'probe', { flush: true })
    rmSync(probe, { force: true })
    return true
  } catch {
    return false
  }
}
