// Parses the `isolationLevel` option of consumers and offset lookups.

import { KafkaError } from './errors.ts'

/**
 * Accepts both levels in any spelling (`read_committed`, `readCommitted`, `READ_COMMITTED`) and as
 * Kafka's numbers. Throws ERR_INVALID_ARGUMENT otherwise: a typo must not expose aborted records.
 */
export function isReadCommitted(level: unknown, byDefault: boolean): boolean {
  if (level === undefined || level === null || level === '') return byDefault
  const name = String(level).toLowerCase().replace(/[_-]/g, '')
  if (name === 'readcommitted' || name === '1') return true
  if (name === 'readuncommitted' || name === '0') return false
  const rule = "must be 'read_committed' or 'read_uncommitted'"
  throw new KafkaError('ERR_INVALID_ARGUMENT', `isolationLevel ${rule}, got '${String(level)}'`)
}
