// Commits offsets for a consumer that has a `groupId`. A commit happens:
// - when the application requests one
// - periodically
// - when the consumer starts reading a partition that has no committed offset
// - before partitions are revoked

import { zeroUuid } from '@klamm/base'
import type { ClientCore } from '../../core.ts'
import type { Assignment } from '../assignment.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { Delivery } from '../delivery/delivery.ts'
import type { EventHub } from '../events.ts'
import type { MemberIdentity } from '../group/core/effects.ts'
import type { GroupDriver } from '../group/group-driver.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { Waiters } from '../waiters.ts'
import { AutoCommit } from './auto-commit.ts'
import type { OffsetToCommit } from './commit-request.ts'
import { Commits } from './commits.ts'
import { StartCommits } from './start-commits.ts'

interface Dependencies<K, V> {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<K, V>
  readonly groupId: string
  readonly events: EventHub
  readonly assignment: Assignment<K, V>
  readonly delivery: Delivery<K, V>
  readonly waiters: Waiters
  /** Returns the driver of the group membership; undefined if partitions are assigned manually. */
  readonly group: () => GroupDriver | undefined
}

const nonMember: MemberIdentity = { memberId: '', generationId: -1 }

export class OffsetCommitter<K, V> {
  readonly commits: Commits
  readonly autoCommit: AutoCommit
  readonly startCommits: StartCommits<K, V>
  /** Undefined unless the consumer is a static member. */
  readonly groupInstanceId: string | undefined
  readonly #deps: Dependencies<K, V>

  constructor(deps: Dependencies<K, V>) {
    const { core, options, groupId, events, assignment, waiters, group } = deps
    const { clock, log } = core.env
    this.#deps = deps
    this.groupInstanceId = options.partitions === undefined ? options.groupInstanceId : undefined
    this.commits = new Commits({
      core,
      events,
      groupId,
      groupInstanceId: this.groupInstanceId,
      identity: () => this.identity ?? this.rejoiningIdentity,
      isRejoining: () => this.identity === undefined,
      onFailed: (identity, error) => group()?.onCommitFailed(identity, error),
    })
    this.autoCommit = new AutoCommit(this.commits, {
      clock,
      log,
      intervalMs: options.autoCommit ? options.autoCommitIntervalMs : undefined,
      partitions: () => assignment.owned.values(),
    })
    const onSettled = (partition: OwnedPartition<K, V>): void => deps.delivery.ready(partition)
    this.startCommits = new StartCommits({ autoCommit: this.autoCommit, waiters, clock, onSettled })
  }

  /**
   * The member id and generation to send with an offset commit. Undefined while the member is
   * joining or rejoining the group, and after a fatal group error.
   */
  get identity(): MemberIdentity | undefined {
    const group = this.#deps.group()
    return group === undefined ? nonMember : group.commitIdentity
  }

  /** See `ClassicMembership.rejoiningIdentity`. */
  get rejoiningIdentity(): MemberIdentity | undefined {
    return this.#deps.group()?.rejoiningIdentity
  }

  /** Commits `offsets`, or all processed offsets if undefined. */
  commit(offsets: readonly OffsetToCommit[] | undefined): Promise<void> {
    const { assignment } = this.#deps
    if (offsets === undefined) return this.autoCommit.commitProcessed(assignment.owned.values())
    const current = offsets.flatMap(at => {
      const { topicId = zeroUuid, isRecreated = false } = assignment.lastSeen(at) ?? {}
      const leaderEpoch = at.leaderEpoch ?? this.#epochBefore(at)
      return isRecreated && at.offset > 0 ? [] : [{ ...at, topicId, leaderEpoch }]
    })
    return this.commits.commit(current, at => assignment.get(at.topic, at.partition))
  }

  /**
   * Before partitions are revoked: commits their positions, including initial positions that have
   * not been committed yet. This method has no overall timeout; the caller must limit how long it
   * waits.
   */
  async beforeRevoke(partitions: readonly OwnedPartition<K, V>[]): Promise<void> {
    const { core, options } = this.#deps
    await this.autoCommit.flush(partitions)
    const starting = partitions.filter(({ topic, committed, fetch }) => {
      return !fetch.isHeld && committed < 0 && options.resetPolicy(topic) !== 'earliest'
    })
    if (starting.length === 0) return
    await this.startCommits.beforeRevoke(starting, core.scope.signal)
    await this.autoCommit.flush(starting.filter(({ state }) => state !== 'removed'))
  }

  afterRemove(partitions: readonly OwnedPartition<K, V>[]): void {
    this.commits.drop(partitions)
    this.startCommits.check()
  }

  close(): void {
    this.autoCommit.stop()
    this.startCommits.close()
    this.commits.close()
  }

  /**
   * No lower than the epoch of the record before the offset; -1 if unknown. An offset with an epoch
   * shows that the group has had its first start (`NewPartitions.infer`).
   */
  #epochBefore({ topic, partition, offset }: OffsetToCommit): number {
    const fetch = this.#deps.assignment.get(topic, partition)?.fetch
    return fetch?.hasPosition && offset <= fetch.fetchOffset ? fetch.fetchEpoch : -1
  }
}
