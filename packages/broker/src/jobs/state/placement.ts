// Which partition of a queue has the jobs of a group.

import { murmur2, partitionOfHash } from '@klamm/base'
import type { JobRules } from '@klamm/protocol/jobs'
import type { Target } from './outbox.ts'
import type { Store } from './store.ts'

/** The partition that Kafka's producers choose for this key. */
export function partitionOfKey(key: string, count: number): number {
  return count === 1 ? 0 : partitionOfHash(murmur2(utf8Of(key)), count)
}

/** The partition of a job's group, unless that is this one or the job has none. */
export function otherPartitionOf(store: Store, rules: JobRules | undefined): Target | undefined {
  if (rules?.group === undefined) return undefined
  const partition = partitionOfKey(rules.group, store.rules.partitionCount)
  return partition === store.address.partition ? undefined : { ...store.address, partition }
}

/** Pure code has no `TextEncoder`. Like that, it replaces a lone surrogate. */
function utf8Of(text: string): Uint8Array {
  const escaped = encodeURIComponent(text.replace(/\p{Surrogate}/gu, '\ufffd'))
  const bytes = escaped.match(/%..|./g) ?? []
  return Uint8Array.from(bytes, each =>
    each.length === 1 ? each.charCodeAt(0) : Number.parseInt(each.slice(1), 16),
  )
}
