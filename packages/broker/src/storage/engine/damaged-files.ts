// Sets the files of damaged LMDB environments aside in `.damaged`, once the broker has replaced
// them. Nothing reads them again: they are for a person who looks for the cause, and they keep a
// bad block from being used again.

import { existsSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '@klamm/base/env'
import { freeBytes } from '../disk/disk-files.ts'
import type { DiskThreads } from './disk-threads.ts'

const maxCount = 8
const maxBytes = 512 * 1024 * 1024
/** The files are kept only while this many times their size is free. */
const minFreeSpaceFactor = 20

export class DamagedFiles {
  readonly #parent: string
  readonly #path: string
  readonly #disk: DiskThreads
  readonly #log: Logger
  #bytes: number

  constructor(directory: string, disk: DiskThreads, log: Logger) {
    this.#parent = directory
    this.#path = join(directory, '.damaged')
    this.#disk = disk
    this.#log = log
    this.#bytes = this.#kept().reduce((sum, path) => sum + sizeOf(path), 0)
  }

  get isSpaceLow(): boolean {
    return this.#bytes > 0 && !this.#fits(this.#bytes)
  }

  /** Takes the environment at `dropped`, at the cost of older ones. False if it is too large. */
  async keep(dropped: string, name: string): Promise<boolean> {
    let bytes = sizeOf(dropped)
    if (!this.#fits(bytes)) return false
    const target = join(this.#path, name)
    let count = 1
    for (const path of this.#kept()) {
      const isKept = path !== target && count < maxCount && this.#fits(bytes + sizeOf(path))
      if (isKept) [count, bytes] = [count + 1, bytes + sizeOf(path)]
      else await this.#disk.remove(path)
    }
    mkdirSync(this.#path, { recursive: true })
    await this.#disk.change(['rename', dropped, target])
    this.#bytes = bytes
    this.#log.warn('set a damaged file aside; it may be deleted', { path: target })
    return true
  }

  /** Never rejects. */
  async removeAll(): Promise<void> {
    this.#bytes = 0
    await this.#disk.change(['remove', this.#path]).catch(() => {})
  }

  #fits(bytes: number): boolean {
    return bytes <= maxBytes && freeBytes(this.#parent) >= minFreeSpaceFactor * bytes
  }

  /** Newest first. */
  #kept(): string[] {
    if (!existsSync(this.#path)) return []
    const paths = readdirSync(this.#path).map(name => join(this.#path, name))
    return paths.sort((a, b) => statSync(b).ctimeMs - statSync(a).ctimeMs)
  }
}

function sizeOf(environment: string): number {
  const file = join(environment, 'data.mdb')
  return existsSync(file) ? statSync(file).size : 0
}
