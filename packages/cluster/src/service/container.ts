// Recognizes a service in a plain container, which sets no variable that says so. Being in a
// container is no sign, because editors' terminals and CI jobs are too. Being its command is.

import { readFileSync, statfsSync } from 'node:fs'
import { isAbsolute } from 'node:path'

/** What statfs reports for overlayfs, on which Docker, Podman and containerd keep their layers. */
const overlayType = 0x794c7630

/** Commands that only start one program: an init, a package's script, or Docker's shell form. */
const launchers = [
  /^(\S*\/)?(docker-init|dumb-init|tini|catatonit|podman-init)\b/,
  /^((\S*\/)?node )?(\S*\/)?(npm|npx|pnpm|yarn)(\.c?js)? /,
  /^(\S*\/)?(ba|da)?sh -c [^;&|\n]*$/,
]

/**
 * Whether this process is the command of a container, and `folder` ends with that container. A
 * program from a pipe or from `--eval` is an experiment, and does not count.
 */
export function isOnContainersLayer(folder: string): boolean {
  if (process.platform !== 'linux' || !isAbsolute(process.argv[1] ?? '')) return false
  try {
    return statfsSync(folder).type === overlayType && isCommand(process.pid)
  } catch {
    // Without /proc nothing is known, and the caller warns.
    return false
  }
}

function isCommand(pid: number): boolean {
  if (pid === 1) return true
  const read = (path: string): string => readFileSync(`/proc/${path}`, 'utf8')
  const parent = Number(/^PPid:\s*(\d+)/m.exec(read(`${pid}/status`))?.[1])
  // The parent of `docker exec` is outside the container.
  if (!(parent > 0)) return false
  const command = read(`${parent}/cmdline`).replaceAll('\0', ' ')
  if (!launchers.some(each => each.test(command))) return false
  // An init also adopts orphans, which follow its command in this list.
  const oldestChild = Number.parseInt(read(`${parent}/task/${parent}/children`), 10)
  return oldestChild === pid && isCommand(parent)
}
