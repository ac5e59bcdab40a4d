// Access tokens: making, validating and comparing them.

import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { ConfigError } from '@klamm/base/env'

export function newToken(): string {
  return randomBytes(24).toString('base64url')
}

/** Throws ConfigError for a token that is easy to guess or does not fit into a header. */
export function checkToken(name: string, token: unknown): void {
  if (typeof token === 'string' && /^[!-~]{16,256}$/.test(token)) return
  throw new ConfigError(`${name} must have 16 to 256 ASCII characters and no spaces`)
}

export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('base64url')
}

/** Compares hashes in constant time, so that timing reveals nothing about the secret. */
export function isSame(given: string, secret: string): boolean {
  return timingSafeEqual(Buffer.from(hashOf(given)), Buffer.from(hashOf(secret)))
}
