// The coordinator's interface to one group of any type. `Groups` selects the implementation;
// offsets, expiration and the admin APIs use only this interface.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Effects } from './effects.ts'
import type { MemberOperation } from './operation.ts'
import type { ListedGroup, OffsetCommitRequest, OffsetFetchRequest } from './types.ts'

export interface GroupHandle {
  /** False if the group id has only committed offsets, or is unknown. */
  readonly isStored: boolean
  readonly memberCount: number
  /** Whether the group has no members and is not rebalancing, so that it may be deleted. */
  readonly isEmpty: boolean
  /**
   * The time since which the group has been unused, or undefined while it is in use. The retention
   * period of the group's offsets starts no earlier than this time (invariant GRP-5).
   */
  readonly idleSinceWallMs: number | undefined
  /** Handles a member's request, or the expiration of one of the group's timers. */
  decide(operation: MemberOperation, effects: Effects): void
  /** Returns NONE if the sender may commit these offsets (invariant GRP-4). */
  validateCommit(request: OffsetCommitRequest, effects: Effects): ErrorName
  validateFetch(request: OffsetFetchRequest): ErrorName
  /**
   * The topics that the members consume. Returns `all` if the subscribed topics are unknown, or
   * `foreign` if the members are not consumers.
   */
  subscribedTopics(): ReadonlySet<string> | 'all' | 'foreign'
  listed(): ListedGroup
  /** Deletes the group, but not its offsets. */
  delete(effects: Effects): void
}
