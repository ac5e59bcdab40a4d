// A client has every partition keep a change, but its job may go to a partition that is added
// later. Partition 0, which exists for every count, sends that one copies (invariant JOB-12).

import { readFact } from '../state/id-facts.ts'
import { facts, kinds } from '../state/keys.ts'
import { saveMeta } from '../state/meta.ts'
import { isDelivered, post, type Target } from '../state/outbox.ts'
import { hasRoom, type Store } from '../state/store.ts'
import { after } from '../table/core/key-parts.ts'

const factsPerStep = 500

/** Call when a client has had a change kept. It reaches the partitions that this one knows of. */
export function noteKept({ meta, rules }: Store): void {
  meta.kept ??= { partitions: rules.partitionCount, sequence: 0 }
}

/** Sends some of the copies that new partitions need. Returns true if more are left. */
export function copyKept(store: Store): boolean {
  const { meta, rows, rules, address } = store
  const { kept } = meta
  if (kept === undefined || address.partition > 0) return false
  if (kept.partitions >= rules.partitionCount) return false
  const target = { ...address, partition: kept.partitions }
  for (let count = 0; count < factsPerStep && hasRoom(store); count++) {
    const [key] = rows.first(kinds.fact, kept.key) ?? []
    kept.key = key && after(key)
    if (key === undefined) {
      kept.partitions += 1
      break
    }
    if (key[1] === facts.keptCancel) copyCancel(store, target, JSON.parse(key.slice(2)))
    if (key[1] === facts.keptSignals) copySignals(store, target, JSON.parse(key.slice(2)))
  }
  kept.sequence = meta.message
  saveMeta(store)
  return kept.partitions < rules.partitionCount
}

/** Whether that many partitions have the changes that this one has kept. */
export function isKeptIn(store: Store, partitions: number): boolean {
  const { kept } = store.meta
  return kept === undefined || (kept.partitions >= partitions && isDelivered(store, kept.sequence))
}

/** Call before a job is posted to the target, which may not have partition 0's copies yet. */
export function copyKeptOf(store: Store, target: Target, id: string): void {
  copyCancel(store, target, id)
  copySignals(store, target, id)
}

function copyCancel(store: Store, target: Target, id: string): void {
  const at = readFact(store, 'keptCancel', id)
  if (at !== undefined) post(store, target, { kind: 'keptCancel', id, at })
}

function copySignals(store: Store, target: Target, id: string): void {
  for (const signal of readFact(store, 'keptSignals', id) ?? []) {
    post(store, target, { kind: 'keptSignal', id, signal })
  }
}
