// A fast random generator seeded by the operating system.

import { randomBytes } from 'node:crypto'
import { type Random, seededRandom } from '../random.ts'

/** Returns a new, unpredictably seeded generator. Not for secrets: use node:crypto for those. */
export function systemRandom(): Random {
  return seededRandom(randomBytes(16).toString('hex'))
}
