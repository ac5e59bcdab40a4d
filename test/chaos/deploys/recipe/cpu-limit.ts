// Limits a process as a container's CPU limit does, but with signals. Needs Linux.

import type { ChildProcess } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const periodMs = 100

/** Resolves when the process has exited, with a summary of the CPU time that it got. */
export async function limitCpu(child: ChildProcess, cores: number): Promise<string> {
  const quotaMs = cores * periodMs
  const threads = new Map<string, number>()
  const startMs = performance.now()
  let [periods, usedMs, allowedMs] = [0, 0, 0]
  while (child.exitCode === null && child.signalCode === null) {
    const elapsedMs = performance.now() - startMs
    // Unused time expires, and an overrun is taken from the next periods.
    for (; periods * periodMs <= elapsedMs; periods++)
      allowedMs = Math.min(allowedMs, usedMs) + quotaMs
    usedMs = cpuMs(`/proc/${child.pid}/task`, threads)
    const [leftMs, restMs] = [allowedMs - usedMs, periods * periodMs - elapsedMs]
    child.kill(leftMs > 0 ? 'SIGCONT' : 'SIGSTOP')
    await sleep(Math.ceil(leftMs > 0 ? Math.min(leftMs, restMs) : restMs))
  }
  return `used ${((100 * usedMs) / (performance.now() - startMs)).toFixed(1)} % of a core`
}

/** By thread, because the total of a process has a resolution of only 10 ms. */
function cpuMs(tasks: string, threads: Map<string, number>): number {
  for (const id of readdirSync(tasks)) {
    try {
      threads.set(id, Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, 'utf8'), 10) / 1e6)
    } catch (error) {
      // A thread that has ended keeps its last figure.
      if (!['ENOENT', 'ESRCH'].includes(Object(error).code)) throw error
    }
  }
  return threads.values().reduce((sum, ms) => sum + ms)
}
