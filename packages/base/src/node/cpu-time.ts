// The CPU time that the calling thread has used.

import process from 'node:process'

const runtime: { cpuUsage(): NodeJS.CpuUsage; threadCpuUsage?(): NodeJS.CpuUsage } = process

/** In ms. A runtime without `threadCpuUsage`, such as Bun, gives that of the whole process. */
export function threadCpuMs(): number {
  const { user, system } = runtime.threadCpuUsage?.() ?? runtime.cpuUsage()
  return (user + system) / 1_000
}
