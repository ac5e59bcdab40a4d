// Takes over the topic of another registry. Compaction compares the bytes of keys, so a record
// whose key is spelled differently would outlive this registry's tombstone, and come back.

import { recordOf, type SchemaTable } from './schema-table.ts'
import type { RegistryRecord } from './types.ts'

/** Keeps a batch of the largest schemas below the size that a coordinator can append. */
const maxRewrites = 10

/** The next records that replace leftovers with their current values. Empty when none is left. */
export function rewrites(table: SchemaTable): RegistryRecord[] {
  const records: RegistryRecord[] = []
  for (const leftover of table.leftovers.values()) {
    if (records.length >= 2 * maxRewrites) break
    if (records.length === 0) records.push({ kind: 'highestId', value: table.highestId })
    records.push({ ...leftover, value: undefined })
    const current = currentRecord(table, leftover)
    if (current !== undefined) records.push(current)
  }
  return records
}

function currentRecord(table: SchemaTable, record: RegistryRecord): RegistryRecord | undefined {
  if (record.kind === 'schema') {
    const { kind, subject, version } = record
    const found = table.version(subject, version)
    return { kind, subject, version, value: found && recordOf(found) }
  }
  if (record.kind === 'config') {
    return { kind: 'config', subject: record.subject, value: table.configs.get(record.subject) }
  }
  if (record.kind !== 'mode') return undefined
  return { kind: 'mode', subject: record.subject, value: table.modes.get(record.subject) }
}
