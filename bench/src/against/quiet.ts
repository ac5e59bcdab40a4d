// Waits for an earlier load's writeback and deletions, so that they do not slow down the next.

import { execFileSync } from 'node:child_process'
import { cpus } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Timing } from './steady-state.ts'

/** The machine counts as idle when it uses less than this share of a core over the interval. */
const idleCores = 0.3

/** Waits for at most one step after the writeback. Resolves to whether the machine is idle. */
export async function untilQuiet(
  { stepMs }: Pick<Timing, 'stepMs'>,
  intervalMs = 500,
): Promise<boolean> {
  const usedMs = (): number =>
    cpus().reduce((ms, { times }) => ms + times.user + times.nice + times.sys, 0)
  execFileSync('sync')
  for (let waitedMs = 0; waitedMs < stepMs; waitedMs += intervalMs) {
    const beforeMs = usedMs()
    await sleep(intervalMs)
    if (usedMs() - beforeMs < idleCores * intervalMs) return true
  }
  console.error('the machine did not become idle: other work is running')
  return false
}
