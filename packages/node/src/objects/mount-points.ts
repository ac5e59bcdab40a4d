// Keeps a backup off mount points, which look like a new backup while they are unmounted
// (LEASE-9, docs/internals/design/backup.md#a-backup-in-a-directory).

import { readFileSync, realpathSync } from 'node:fs'
import { resolve } from 'node:path'

/** Why `root`, which holds no backup, must not get a new one. It blocks. */
export function mountProblem(root: string): string | undefined {
  const mounted = mountsIn('/proc/self/mounts')
  if (mounted.size === 0) return undefined
  const path = realpathSync(root)
  for (const point of mountsIn('/etc/fstab').keys()) {
    if (mounted.has(point) || !`${path}/`.startsWith(`${point}/`)) continue
    return `looks empty, but ${point} is not mounted: mount it, or remove it from /etc/fstab`
  }
  // A container does not start without its volumes.
  if (!mounted.has(path) || mounted.get('/') === 'overlay') return undefined
  return (
    'is a mount point, so it would look like a new backup whenever it is not mounted: create a ' +
    'folder inside it, and put that in the URL'
  )
}

/** The type of each mount point in a table of fstab(5). */
function mountsIn(file: string): Map<string, string> {
  let text = ''
  try {
    text = readFileSync(file, 'utf8')
  } catch (error) {
    // Only Linux has both tables, and a host may keep its fstab from users.
    if (!['ENOENT', 'EACCES', 'ERR_ACCESS_DENIED'].includes(Object(error).code)) throw error
  }
  const rows = [...text.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)[ \t]+(\S+)/gm)]
  return new Map(rows.map(([, at = '', type = '']) => [resolve(at.replaceAll('\\040', ' ')), type]))
}
