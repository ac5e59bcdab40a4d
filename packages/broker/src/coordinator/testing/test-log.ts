// The log of a group shard under test, and its compaction.

import type { GroupRecord } from '../group/core/records.ts'
import type { Marker, Producer } from '../runtime/core/outcome.ts'

export interface TestBatch {
  readonly records: readonly GroupRecord[]
  readonly endOffset: number
  /** Set for the records of a transaction. */
  readonly producer?: Producer | undefined
  /** Set for a control batch, which has no records. */
  readonly marker?: Marker
}

export interface TestLog {
  readonly batches: TestBatch[]
  endOffset: number
}

/**
 * The batches after the log cleaner has processed up to `count` of them. As in the broker, it stops
 * at the first open transaction, drops aborted records, and keeps the latest record of each key.
 */
export function compacted(batches: readonly TestBatch[], count = batches.length): TestBatch[] {
  const outcomes = batches.map(({ producer }, i) => {
    if (producer === undefined) return true
    return batches.slice(i).find(({ marker }) => marker?.producerId === producer.producerId)?.marker
      ?.isCommit
  })
  const end = Math.min(count, outcomes.includes(undefined) ? outcomes.indexOf(undefined) : count)
  const latest = new Map<string, GroupRecord>()
  for (const [i, { records }] of batches.slice(0, end).entries()) {
    if (outcomes[i] === true) for (const record of records) latest.set(keyOf(record), record)
  }
  return batches.map((batch, i) => {
    if (i >= end) return batch
    return { ...batch, records: batch.records.filter(each => latest.get(keyOf(each)) === each) }
  })
}

function keyOf(record: GroupRecord): string {
  const { kind, groupId } = record
  if ('topic' in record) return `offset ${groupId} ${record.topic} ${record.partition}`
  if ('memberId' in record) return `${kind} ${groupId} ${record.memberId}`
  if ('pattern' in record) return `${kind} ${groupId} ${record.pattern}`
  return `${kind === 'groupTombstone' ? 'groupMetadata' : kind} ${groupId}`
}
