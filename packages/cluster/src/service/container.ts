// Recognizes a service in a plain container, which sets no variable that says so. Being in a
// container is no sign, because editors' terminals and CI jobs are too, so the session decides.

import { readFileSync, statfsSync } from 'node:fs'
import { isAbsolute } from 'node:path'

/** What statfs reports for overlayfs, on which Docker, Podman and containerd keep their layers. */
const overlayType = 0x794c7630

/** The rule is in docs/reference/default-broker.md#production. */
export function isOnContainersLayer(folder: string): boolean {
  if (process.platform !== 'linux' || !isAbsolute(process.argv[1] ?? '')) return false
  try {
    if (statfsSync(folder).type !== overlayType) return false
    const { group, session, terminal } = statusOf(process.pid)
    const isTypedInShell = terminal !== 0 && group !== session
    if (process.pid !== 1 && (isTypedInShell || process.env.CI)) return false
    // `docker exec` and editors start sessions of their own. So does an init, for its command.
    return session <= 1 || statusOf(session).parent === 1
  } catch {
    // Without /proc nothing is known, and the caller warns.
    return false
  }
}

function statusOf(pid: number): Record<'parent' | 'group' | 'session' | 'terminal', number> {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/^.*\) \S /s, '')
  const [parent = 0, group = 0, session = 0, terminal = 0] = fields.split(' ').map(Number)
  return { parent, group, session, terminal }
}
