// The versions of BullMQ whose backend interface is covered.

import { createRequire } from 'node:module'
import { KafkaError } from '../errors.ts'

/** Throws ERR_UNSUPPORTED_VERSION. */
export function checkVersion(version: string): void {
  const [major, minor = 0] = version.split('.').map(Number)
  if (major === 6 && minor >= 2) return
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
