// The `ProcessInfo` of this process.

import { hostname } from 'node:os'
import type { ProcessInfo } from '../env/index.ts'
import { performance } from './real-time.ts'

const key: unique symbol = Symbol.for('klamm.process')

/** Returns the same object in all copies of this module, as bundles and hot reloads create them. */
export function thisProcess(): ProcessInfo {
  const global = globalThis as { [key]?: ProcessInfo }
  global[key] ??= {
    // Containers reuse host names and process ids.
    id: `${hostname().slice(0, 64)}:${process.pid}:${Math.round(performance.timeOrigin).toString(36)}`,
    ageMs: () => process.uptime() * 1_000,
  }
  return global[key]
}
