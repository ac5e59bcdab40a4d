// Handles regex subscriptions. The regex is not evaluated while a heartbeat is handled. If the
// regex's list of matching topics is out of date, the heartbeat handler requests a new list. The
// coordinator computes that list separately and delivers it as a `patternResolved` operation.

import type { PatternResolvedOperation } from '../operation.ts'
import type { Draft } from './draft.ts'
import { namesBytes } from './group.ts'
import { addedTopicsBytes, isSameSet, validateCombinations, validateGrowth } from './members.ts'
import { advanceEpoch } from './target.ts'
import type { PatternRequest } from './types.ts'

/**
 * If the pattern's matched topics are out of date, requests that they be recomputed. Returns
 * whether a recomputation is pending.
 */
export function refreshPattern({ group, effects }: Draft, request: PatternRequest): boolean {
  const { groupId, pattern } = request
  const version = group.patternVersion(pattern)
  if (version === effects.context.metadataVersion()) return false
  if (version === 'resolving') return true
  effects.change({ kind: 'patternChecked', groupId, pattern, version: 'resolving' })
  effects.request(request)
  return true
}

export function patternResolved(draft: Draft, operation: PatternResolvedOperation): void {
  const { group, effects } = draft
  const { groupId, pattern, topics, version, availableBytes } = operation
  if (!group.isPatternUsed(pattern)) return
  const known = group.patterns.get(pattern)?.topics
  const growthBytes =
    namesBytes(topics) - namesBytes(known ?? []) + addedTopicsBytes(group, topics, effects)
  const matchCount = (each: string) => (each === pattern ? topics.size : group.matchCount(each))
  const hasMore = topics.size > group.matchCount(pattern)
  const failure =
    validateGrowth(group, growthBytes, availableBytes, effects) ??
    (hasMore ? validateCombinations(group.members.values(), matchCount) : undefined)
  // On failure, the new matches would exceed a limit of the group or the broker's memory limit.
  // Keep the old matches and mark them as out of date, so that the next heartbeat tries again.
  const checked = failure === undefined ? version : undefined
  effects.change({ kind: 'patternChecked', groupId, pattern, version: checked })
  if (failure !== undefined || (known !== undefined && isSameSet(known, topics))) return
  draft.write({ kind: 'resolvedPattern', pattern, value: { topics, wallMs: effects.at.wallMs } })
  advanceEpoch(draft)
}
