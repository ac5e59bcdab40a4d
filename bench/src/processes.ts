// The resource use of processes and their descendants, from Linux's /proc.

import { readFileSync } from 'node:fs'

/** Linux reports CPU time in hundredths of a second. */
const ticksPerSecond = 100

/** User and system time so far, including that of children that have ended. */
export function cpuSecondsOf(pids: readonly number[]): number {
  return sumOver(pids, pid => ticksOf(`${pid}`, 4)) / ticksPerSecond
}

/** User and system time so far of threads, each given as `PID/task/TID`. */
export function threadCpuSecondsOf(threads: readonly string[]): number {
  return threads.reduce((sum, thread) => sum + ticksOf(thread, 2), 0) / ticksPerSecond
}

/** Sums the first of these: user time, system time, and the same of children that have ended. */
function ticksOf(task: string, fieldCount: 2 | 4): number {
  const stat = procFile(`${task}/stat`)
  // The process name, in parentheses, may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields.slice(11, 11 + fieldCount).reduce((sum, field) => sum + Number(field), 0)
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

/** Returns a function that tells how busy all cores together have been since, in percent. */
export function watchMachine(): () => number {
  const ticks = (): { all: number; idle: number } => {
    // User, nice, system, idle, waiting for I/O, two kinds of interrupts, and stolen by the host.
    const fields = procFile('stat').split(/\s+/, 9).slice(1).map(Number)
    return { all: fields.reduce((a, b) => a + b), idle: (fields[3] ?? 0) + (fields[4] ?? 0) }
  }
  const before = ticks()
  return () => {
    const { all, idle } = ticks()
    return 100 * (1 - (idle - before.idle) / (all - before.all))
  }
}

export function withDescendants(pids: readonly number[]): number[] {
  return pids.flatMap(pid => {
    const children = procFile(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []
    return [pid, ...withDescendants(children.map(Number))]
  })
}

function sumOver(pids: readonly number[], figureOf: (pid: number) => number): number {
  return withDescendants(pids).reduce((sum, pid) => sum + figureOf(pid), 0)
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
