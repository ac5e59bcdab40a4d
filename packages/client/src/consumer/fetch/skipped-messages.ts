// Logs how many messages a consumer has missed because its offset was out of range.

import { listOffsets } from '../../admin/topic-offsets.ts'
import type { ClientCore } from '../../core.ts'
import type { OffsetRequestEntry } from './core/effects.ts'
import { latestTimestamp } from './core/fetch-partition.ts'

/** The numbers count offsets, of which compaction and transactions leave some without a message. */
export function warnOfSkipped(
  core: ClientCore,
  groupId: string | undefined,
  entry: OffsetRequestEntry,
  to: number,
): void {
  const { topic, partition, version, invalidOffset: from } = entry.partition
  if (version !== entry.version || from < 0 || to <= from) return
  core.scope.spawn('counting skipped messages', async signal => {
    // If the lookup fails, the warning only lacks one of its numbers.
    const ask = () => listOffsets(core, [{ topic, partition, at: 'earliest' }], { signal })
    const [start] =
      entry.timestamp === latestTimestamp ? await ask().catch(() => []) : [{ offset: to }]
    const kept = start && Math.max(0, to - Math.max(from, start.offset))
    const ifKept = `${kept ?? 'some'} of them still exist, which fromBeginning: true would read`
    const advice = kept === 0 ? "they were deleted; raise the topic's retention" : ifKept
    const message = `the consumer has skipped ${to - from} messages of ${topic}-${partition}`
    core.env.log.warn(`${message}: ${advice}`, { groupId, topic, partition, from, to })
  })
}
