// Node's conversions between strings and bytes, for the pure code of job tables.

import { Buffer } from 'node:buffer'
import type { Utf8 } from './core/bytes.ts'

export const utf8: Utf8 = {
  // A part of Node's pool would keep all of it alive.
  allocate: length => Buffer.allocUnsafeSlow(length),
  read: (bytes, from, to) => (bytes as Buffer).toString(undefined, from, to),
  write: (text, bytes, at) => (bytes as Buffer).write(text, at),
}
