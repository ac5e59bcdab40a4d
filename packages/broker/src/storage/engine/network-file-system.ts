// Recognizes file systems on which LMDB is unsafe. It needs a memory map that stays coherent with
// its writes, and working locks, which network file systems do not guarantee.

import { statfsSync } from 'node:fs'
import { type Logger, StorageError } from '@klamm/base/env'

/** By the `f_type` of Linux's statfs(2). */
const names: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0xff534d42, 'SMB'],
  [0x01021997, '9P'],
  [0x00c36400, 'CephFS'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x0bd00bd0, 'Lustre'],
  [0x47504653, 'GPFS'],
  [0x01161970, 'GFS2'],
  [0x7461636f, 'OCFS2'],
  [0x65735546, 'FUSE (such as GlusterFS, sshfs, an object store or a folder shared with a VM)'],
])

/**
 * Refuses to begin on NFS or SMB. A directory with data must still open, and the other types
 * include local disks, such as those of a developer's VM, so these cases only get a warning.
 */
export function checkFileSystem(directory: string, isNew: () => boolean, log: Logger): void {
  const fileSystem = process.platform === 'linux' && names.get(statfsSync(directory).type >>> 0)
  if (!fileSystem) return
  const problem = 'where LMDB can corrupt data: move it to a local disk or a block volume'
  if ((fileSystem === 'NFS' || fileSystem === 'SMB') && isNew()) {
    const message = `the data directory ${directory} is on ${fileSystem}, ${problem}`
    throw new StorageError('foreign', message)
  }
  log.warn(`the data directory is on a network file system, ${problem}`, { directory, fileSystem })
}
