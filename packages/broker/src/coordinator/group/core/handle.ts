// The coordinator's interface to one group of any type. `Groups` selects the implementation;
// offsets, expiration and the admin APIs use only this interface.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Effects } from './effects.ts'
import type { MemberOperation } from './operation.ts'
import type { ListedGroup, OffsetCommitRequest, OffsetFetchRequest } from './types.ts'

export interface GroupHandle {
  /** False if the group exists only as committed offsets, or not at all. */
  readonly isStored: boolean
  readonly memberCount: number
  /** Whether the group has no members and is not rebalancing, so that it may be deleted. */
  readonly isEmpty: boolean
  /** When offset retention started; undefined while the group is in use (GRP-5). */
  readonly idleSinceWallMs: number | undefined
  /** Runs a request of a member, or a timer of the group. */
  decide(operation: MemberOperation, effects: Effects): void
  /** Returns NONE if the sender may commit these offsets (GRP-4). */
  validateCommit(request: OffsetCommitRequest, effects: Effects): ErrorName
  validateFetch(request: OffsetFetchRequest): ErrorName
  /**
   * The topics that members consume: `all` if the topics are unknown, or `foreign` if the members
   * are not consumers.
   */
  subscribedTopics(): ReadonlySet<string> | 'all' | 'foreign'
  listed(): ListedGroup
  /** Deletes the group, but not its offsets. */
  delete(effects: Effects): void
}
