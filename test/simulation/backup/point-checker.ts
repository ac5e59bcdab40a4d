// Compares one restore point with what the cluster had committed.
//
// BAK-1 a point is the cluster at one instant      BAK-2 it has the committed records, unchanged

import { isControlBatch, isTransactionalBatch, readMarker, splitBatches } from '@klamm/protocol'
import type { StoredLog } from '../../../packages/broker/src/backup/core/catalogue.ts'
import type { BackupState, History } from '../../../packages/broker/src/backup/history.ts'
import { logIdOf } from '../../../packages/broker/src/partition/replica-id.ts'
import { decodeImage } from '../../../packages/broker/src/quorum/metadata-codec.ts'
import { type CommittedBatch, CommittedLog } from '../checkers/committed-log.ts'
import { type ReadBatch, readBatch, recordsOf } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'
import type { LogTimeline, Progress, Timeline } from './timeline.ts'

const { signal } = new AbortController()

/** The events after which the cluster equalled a point. Empty if `to` is not above `from`. */
export interface Span {
  readonly from: number
  readonly to: number
  /** The first event that committed something which the point lacks. */
  readonly outdatedBy: number
}

export function spanOf({ image, catalogue }: BackupState, timeline: Timeline, who: string): Span {
  const ends: [what: string, progress: Progress, value: number][] = [
    ['the metadata', timeline.metadata, image.position.offset],
  ]
  const starts: typeof ends = []
  for (const topic of decodeImage(image.data, image.position).topics.values()) {
    for (const partitionIndex of topic.partitions.keys()) {
      const id = logIdOf({ topicId: topic.id, partitionIndex })
      const [log, stored] = [timeline.logs.get(id), catalogue.get(id)]
      // A stale log must still have committed records only, which `checkLog` sees to.
      if (log === undefined || stored?.staleMs !== undefined) continue
      ends.push([`the end of ${log.name}`, log.end, stored?.endOffset ?? 0])
      starts.push([`the start of ${log.name}`, log.start, stored?.startOffset ?? 0])
    }
  }
  const reached = ([, progress, value]: (typeof ends)[number]): number => progress.reached(value)
  const passed = ([, progress, value]: (typeof ends)[number]): number => progress.reached(value + 1)
  const from = Math.max(...[...ends, ...starts].map(reached))
  const late = [...ends, ...starts].find(each => reached(each) === from)
  const early = ends.find(each => passed(each) < from)
  demand('BAK-1', Number.isFinite(from), () => `${who}: ${late?.[0]} was never at ${late?.[2]}`)
  demand('BAK-1', early === undefined, () => {
    return `${who}: ${early?.[0]} had passed ${early?.[2]} before ${late?.[0]} reached ${late?.[2]}`
  })
  const outdatedBy = Math.min(...ends.map(passed))
  return { from, to: Math.min(outdatedBy, ...starts.map(passed)), outdatedBy }
}

export async function checkLog(
  history: History,
  stored: StoredLog,
  log: LogTimeline,
  point: string,
): Promise<void> {
  const who = `${point}, ${log.name}`
  const { startOffset, endOffset, headers } = stored
  const found: ReadBatch[] = []
  if (headers !== undefined) await history.read(headers, signal)
  for await (const extent of history.extents(stored.extents, startOffset, signal)) {
    if (extent.level > 0) continue
    const batches = [...splitBatches(await history.read(extent, signal))].map(readBatch)
    found.push(...batches.filter(batch => batch.endOffset > startOffset))
  }
  const committed = committedUpTo(log, endOffset)
  committed.deletedBefore(startOffset)
  demand('BAK-2', committed.end === endOffset, () => `${who} ends within a batch`)
  committed.mustBe('BAK-2', who, found, startOffset, endOffset)
  if (log.isCompacted) mustNotRevive(who, committed, found)
}

function committedUpTo({ batches, isCompacted }: LogTimeline, endOffset: number): CommittedLog {
  const committed = new CommittedLog({ isCompacted, mayTombstoneGo: () => true })
  const open = new Map<number, CommittedBatch[]>()
  for (const batch of batches) {
    if (batch.endOffset > endOffset) break
    const { header, bytes } = batch
    const added = committed.add(batch, 0)
    if (!isTransactionalBatch(header)) continue
    const earlier = open.get(header.producerId) ?? []
    if (!isControlBatch(header)) open.set(header.producerId, [...earlier, added])
    else {
      committed.decided(earlier, readMarker(bytes, header)?.isCommit === true)
      open.delete(header.producerId)
    }
  }
  return committed
}

/** A tombstone or a marker may be missing only together with the records that it ends. */
function mustNotRevive(who: string, committed: CommittedLog, found: readonly ReadBatch[]): void {
  const batches = new Map(found.map(batch => [batch.baseOffset, batch]))
  const offsets = new Set(found.flatMap(recordsOf).map(({ offset }) => offset))
  const plainKeys = new Set<string | null>()
  const openProducers = new Set<number>()
  for (const { header, baseOffset, records } of committed.batches) {
    if (baseOffset < committed.start) continue
    const left = records.filter(({ offset }) => offsets.has(offset))
    if (isControlBatch(header)) {
      const isNeeded = openProducers.delete(header.producerId)
      demand('BAK-2', !isNeeded || batches.get(baseOffset)?.header.recordCount === 1, () => {
        return `${who} has a transaction without its marker at ${baseOffset}`
      })
    } else if (isTransactionalBatch(header)) {
      if (left.length > 0) openProducers.add(header.producerId)
    } else {
      for (const record of records) {
        const { key, value, offset } = record
        if (left.includes(record)) plainKeys[value === null ? 'delete' : 'add'](key)
        else if (value === null && !committed.isSuperseded(record)) {
          demand('BAK-2', !plainKeys.has(key), () => {
            return `${who} has a deleted key without its tombstone at ${offset}`
          })
        }
      }
    }
  }
}
