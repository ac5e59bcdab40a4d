// What an incomplete restore point lacks, in the words that health and `klamm restore` use.

import type { MetadataImage } from '../../metadata/index.ts'
import { logIdOf } from '../../partition/replica-id.ts'
import type { Catalogue, StoredLog } from './catalogue.ts'
import { isDamaged } from './damage.ts'
import { timeText } from './time-text.ts'

export type Defect = {
  readonly topic: string
  readonly partition: number
} /** The partition had no leader that could report it. `staleMs` is as in `StoredLog`. */ & (
  | { readonly kind: 'stale'; readonly staleMs: number }
  /** Some of the offsets [from, to) are unreadable, and only the store had them. */
  | { readonly kind: 'lost'; readonly from: number; readonly to: number }
  /** An object is unreadable, and the leader has not uploaded its records again yet. */
  | { readonly kind: 'unrepaired' }
)

/** A message names this many partitions, and counts the others. */
const maxNamed = 3

export function defectsOf(catalogue: Catalogue, { topics }: MetadataImage): Defect[] {
  const defects: Defect[] = []
  for (const { id: topicId, name: topic, partitions } of topics.values()) {
    for (const [partition, { tier }] of partitions.entries()) {
      const log = catalogue.get(logIdOf({ topicId, partitionIndex: partition }))
      if (log !== undefined)
        defects.push(...logDefects(log, topic, partition, tier?.endOffset ?? 0))
    }
  }
  return defects
}

function* logDefects(
  log: StoredLog,
  topic: string,
  partition: number,
  tierEnd: number,
): Iterable<Defect> {
  const { staleMs, startOffset, extents } = log
  if (staleMs !== undefined) yield { topic, partition, kind: 'stale', staleMs }
  const lost = extents.flatMap(({ damage, to }) =>
    damage !== undefined && to <= tierEnd ? { from: damage.from, to: Math.min(damage.to, to) } : [],
  )
  const [first, last] = [lost[0], lost.at(-1)]
  if (first !== undefined && last !== undefined) {
    yield { topic, partition, kind: 'lost', from: Math.max(first.from, startOffset), to: last.to }
  }
  if (isDamaged({ ...log, extents: extents.filter(({ to }) => to > tierEnd) })) {
    yield { topic, partition, kind: 'unrepaired' }
  }
}

export function defectText(defect: Defect): string {
  const name = `partition ${defect.partition} of ${defect.topic}`
  if (defect.kind === 'unrepaired') return `${name} lacks records that are to be uploaded again`
  if (defect.kind === 'lost') {
    return `${name} lacks tiered records between offsets ${defect.from} and ${defect.to - 1}`
  }
  const { staleMs } = defect
  const state = staleMs === 0 ? 'empty' : `as of ${timeText(staleMs)}`
  return `${name} was unavailable, and is ${state}`
}

/** Undefined without defects. */
export function defectsText(defects: readonly Defect[]): string | undefined {
  if (defects.length === 0) return undefined
  const more = defects.length > maxNamed ? [`and ${defects.length - maxNamed} more`] : []
  return [...defects.slice(0, maxNamed).map(defectText), ...more].join('; ')
}
