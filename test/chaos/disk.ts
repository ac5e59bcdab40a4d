// A dedicated disk for a broker: a real file system on a loop device. A test can fill it to the
// last byte with an unrelated file, and free the space again.

import { execFileSync, spawnSync } from 'node:child_process'
import {
  closeSync,
  mkdirSync,
  openSync,
  rmdirSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'

/** The image is a sparse file, so it uses space only for the data written to it. */
const diskBytes = 64 * 1024 ** 3

export class Disk implements Disposable {
  readonly #path: string
  readonly #foreignFile: string

  private constructor(path: string) {
    this.#path = path
    this.#foreignFile = join(path, '.foreign-file')
  }

  /**
   * Mounts a new file system at `path`, backed by the image file `path`.disk. Returns undefined if
   * this machine cannot do that.
   */
  static mount(path: string): Disk | undefined {
    const image = `${path}.disk`
    writeFileSync(image, '')
    truncateSync(image, diskBytes)
    mkdirSync(path)
    const isMounted =
      spawnSync('mkfs.ext4', ['-q', '-m', '0', image]).status === 0 &&
      spawnSync('mount', ['-o', 'loop', image, path]).status === 0
    if (isMounted) {
      rmdirSync(join(path, 'lost+found'))
      return new Disk(path)
    }
    rmSync(image)
    return undefined
  }

  /** Uses up all free space, as another program might. */
  fill(): void {
    const file = this.#foreignFile
    const descriptor = openSync(file, 'w')
    try {
      const { bavail, bsize } = statfsSync(file)
      // Allocate most of the space in one call, leaving 16 MiB for file system metadata.
      execFileSync('fallocate', ['--length', `${bavail * bsize - 16 * 1024 ** 2}`, file])
      const end = bavail * bsize
      for (let at = end - 16 * 1024 ** 2; ; at += 65_536) {
        writeSync(descriptor, new Uint8Array(65_536), 0, 65_536, at)
      }
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error
    } finally {
      closeSync(descriptor)
    }
  }

  empty(): void {
    rmSync(this.#foreignFile, { force: true })
  }

  [Symbol.dispose](): void {
    execFileSync('umount', [this.#path])
  }
}
