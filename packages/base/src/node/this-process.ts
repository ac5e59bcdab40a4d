// The `ProcessInfo` of this process.

import { hostname } from 'node:os'
import type { ProcessInfo } from '../env/index.ts'
import { performance } from './real-time.ts'

let known: ProcessInfo | undefined

/** Copies of this module in other bundles compute the same id. */
export function thisProcess(): ProcessInfo {
  known ??= {
    // Containers reuse host names and process ids.
    id: `${hostname().slice(0, 64)}:${process.pid}:${Math.round(performance.timeOrigin).toString(36)}`,
    ageMs: () => process.uptime() * 1_000,
  }
  return known
}
