// The resource use of processes and their descendants, from Linux's /proc.

import { readFileSync } from 'node:fs'

/** Linux reports CPU time in hundredths of a second. */
const ticksPerSecond = 100

/** User and system time so far, including that of children that have ended. */
export function cpuSecondsOf(pids: readonly number[]): number {
  const ticks = sumOver(pids, pid => {
    const stat = procFile(`${pid}/stat`)
    // The process name, in parentheses, may contain spaces.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0)
  })
  return ticks / ticksPerSecond
}

/** Resident memory that is not a file's pages. A page that processes share is counted once. */
export function anonymousMbOf(pids: readonly number[]): number {
  const kibibytes = sumOver(pids, pid => {
    const text = procFile(`${pid}/smaps_rollup`)
    return numberIn(text, 'Pss_Anon') + numberIn(text, 'Pss_Shmem')
  })
  return (kibibytes * 1_024) / 1e6
}

/** Bytes written to files so far, in whole pages, including those of children that have ended. */
export function writtenBytesOf(pids: readonly number[]): number {
  return sumOver(pids, pid => numberIn(procFile(`${pid}/io`), 'write_bytes'))
}

/** Bytes read from disks so far, including what the kernel has read ahead. */
export function readBytesOf(pids: readonly number[]): number {
  return sumOver(pids, pid => numberIn(procFile(`${pid}/io`), 'read_bytes'))
}

/**
 * Bytes that the whole machine has sent to its disks. `writtenBytesOf` can be much more: Linux
 * counts a whole folio of the page cache, up to megabytes, when one page of it changes.
 */
export function deviceBytes(): number {
  return 1_024 * Number(/^pgpgout (\d+)/m.exec(procFile('vmstat'))?.[1])
}

function sumOver(pids: readonly number[], figureOf: (pid: number) => number): number {
  let sum = 0
  for (const pid of pids) {
    const children = procFile(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []
    sum += figureOf(pid) + sumOver(children.map(Number), figureOf)
  }
  return sum
}

function numberIn(text: string, name: string): number {
  return Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(text)?.[1] ?? 0)
}

/** Empty for a process that has just ended. */
function procFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1')
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(`${(error as NodeJS.ErrnoException).code}`)) return ''
    throw error
  }
}
