// Deterministic, insecure `Secrets`: random bytes derive from the seed, and hashing is synchronous.

import { pbkdf2Sync } from 'node:crypto'
import type { Random } from '@klamm/base'
import type { Secrets } from '@klamm/base/env'

export function seededSecrets(random: Random): Secrets {
  return {
    random: byteLength => random.bytes(byteLength),
    async salted(hash, password, { salt, iterations }) {
      return pbkdf2Sync(password, salt, iterations, hash === 'sha256' ? 32 : 64, hash)
    },
  }
}
