// The CPU time that the calling thread has used.

import process from 'node:process'

/** In ms. */
export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}
