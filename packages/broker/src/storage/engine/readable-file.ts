// Reads a file, and tells a bad block from a volume that is away for a moment. Both are EIO, but
// only the first is damage, for which a replica is given up. A disk thread loads this module.

import { closeSync, fstatSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { elapsedMs } from '@klamm/base/real-time'
import { Damage } from './damage.ts'

/** The reads of this thread that have waited for the disk. */
export const readWaits = { count: 0, totalMs: 0 }

/** The page cache serves a read in less than this, and a disk that does too delays nobody. */
const quick = { ms: 0.1, bytesPerMs: 1024 * 1024 }
/** The blocks that the process had read from a disk at the last slow read or opened file. */
let blocksRead = 0

function noteRead(bytes: number, ms: number): void {
  if (ms < quick.ms + bytes / quick.bytesPerMs) return
  // A thread that has lost its CPU is slow too. Linux can tell that nothing came from a disk.
  const before = blocksRead
  blocksRead = process.platform === 'linux' ? process.resourceUsage().fsRead : before + 1
  if (blocksRead === before) return
  readWaits.count += 1
  readWaits.totalMs += ms
}

export class ReadableFile implements Disposable {
  readonly #path: string
  readonly descriptor: number

  constructor(path: string) {
    this.#path = path
    if (process.platform === 'linux') blocksRead = process.resourceUsage().fsRead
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
    for (let done = 0; done < target.length; ) {
      const startMs = elapsedMs()
      const count = readSync(this.descriptor, target, done, target.length - done, position + done)
      noteRead(count, elapsedMs() - startMs)
      if (count === 0) return false
      done += count
    }
    return true
  }

  [Symbol.dispose](): void {
    closeSync(this.descriptor)
  }
}

export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof Damage) return undefined
    throw error
  }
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
