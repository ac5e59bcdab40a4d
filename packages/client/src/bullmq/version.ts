// The versions of BullMQ whose backend interface is covered, and the copies that a process has.

import { createRequire } from 'node:module'
import { KafkaError } from '../errors.ts'

export function isSupported(version: string): boolean {
  const [major, minor = 0] = version.split('.').map(Number)
  return major === 6 && minor >= 2
}

/** Throws ERR_UNSUPPORTED_VERSION. */
export function checkVersion(version: string): void {
  if (isSupported(version)) return
  const message = `klamm/bullmq works with BullMQ 6.2 or a later 6.x, but found ${version}`
  throw new KafkaError('ERR_UNSUPPORTED_VERSION', message)
}

/** Undefined where a bundler or the layout of `node_modules` hides the package. */
export function installedVersion(): string | undefined {
  try {
    return (createRequire(import.meta.url)('bullmq/package.json') as { version: string }).version
  } catch {
    return undefined // A bundle has no package.json to check.
  }
}

/** If `factory` is the default of one copy, names the loaded copies that still use Redis. */
export function warnOfCopiesOnRedis(factory: unknown): void {
  if (installedVersion() === undefined) return
  const { cache = {} } = createRequire(import.meta.url)
  const copies = Object.keys(cache)
    .filter(path => /[\\/]bullmq[\\/]dist[\\/]cjs[\\/]index\.js$/.test(path))
    .map(path => ({ path, exports: cache[path]?.exports as Partial<typeof import('bullmq')> }))
  if (!copies.some(({ exports }) => exports.getDefaultBackendFactory?.() === factory)) return
  for (const { path, exports } of copies) {
    if (exports.getDefaultBackendFactory?.() !== exports.createRedisBackend) continue
    const advice = 'node --import klamm/bullmq/register covers every copy of BullMQ 6'
    process.emitWarning(`the jobs of another copy of BullMQ go to Redis: ${path}; ${advice}`)
  }
}
