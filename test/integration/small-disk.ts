// Mounts a small tmpfs as a real disk that fills up quickly, if the user is allowed to mount one.

import { execFileSync, spawnSync } from 'node:child_process'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'

export interface SmallDisk extends Disposable {
  readonly path: string
}

/** Returns undefined if mounting is not permitted. */
export function mountSmallDisk(mebibytes: number): SmallDisk | undefined {
  const path = temporaryDirectory()
  const size = `size=${mebibytes}m`
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', size, 'tmpfs', path])
  if (status !== 0) {
    removeDirectory(path)
    return undefined
  }
  return {
    path,
    [Symbol.dispose]() {
      execFileSync('umount', ['--lazy', path])
      removeDirectory(path)
    },
  }
}
