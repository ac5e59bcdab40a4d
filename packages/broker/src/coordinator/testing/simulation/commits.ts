// Offset commits and fetches in a simulation, each reported to the checkers. Every commit has a
// higher offset than all before it, which identifies it.

import type { OffsetCommitReply, OffsetFetchReply } from '../../group/core/types.ts'
import type { Producer } from '../../runtime/core/outcome.ts'
import type { TestShard } from '../test-shard.ts'
import { checkAcceptedCommit, demand, OffsetChecker } from './checkers.ts'
import type { Answered, SimulatedCoordinator } from './coordinator.ts'
import { partitionCount, retentionMs } from './settings.ts'

export interface Committer {
  readonly groupId: string
  readonly groupInstanceId: string | undefined
  readonly memberId: string
  readonly generationId: number
}

/** A group without members, whose offsets are committed by transactions and admin clients. */
export const transactionalGroup = 'transactional'

export class Commits {
  readonly #coordinator: SimulatedCoordinator
  readonly #offsets = new OffsetChecker(retentionMs)
  /** Producer id → the partitions for which its open transaction has acknowledged offsets. */
  readonly #unstable = new Map<number, readonly number[]>()
  #count = 0

  constructor(coordinator: SimulatedCoordinator) {
    this.#coordinator = coordinator
  }

  get count(): number {
    return this.#count
  }

  /** Reports that the group has members now. */
  inUse(groupId: string): void {
    this.#offsets.inUse(groupId, this.#coordinator.nowMs)
  }

  /** If the commit is rejected immediately, `decided` receives the error in the same step. */
  commit(who: Committer, partitions: readonly number[], decided?: (error: string) => void): void {
    const { groupId } = who
    let offset = 0
    this.#coordinator.send<OffsetCommitReply>({
      ask: shard => {
        offset = ++this.#count
        for (const partition of partitions) this.#offsets.attempted(groupId, partition, offset)
        const asked = this.#ask(shard, who, partitions, undefined)
        if (asked.error !== undefined) decided?.(asked.error)
        return asked
      },
      seen: ({ reply, error }) => {
        // After a timeout or a failover, the commit may or may not take effect.
        if (error === 'REQUEST_TIMED_OUT' || error === 'NOT_COORDINATOR') return
        for (const partition of partitions) {
          if (reply === undefined) this.#offsets.rejected(groupId, partition, offset)
          else this.#offsets.acknowledged(groupId, partition, offset)
        }
      },
    })
  }

  /** Commits with a random member id and a generation that may be stale or in the future. */
  commitAsZombie(groupId: string, instanceId: string | undefined): void {
    const { random, shard } = this.#coordinator
    const classic = shard.groups.table.classic.get(groupId)
    const consumer = shard.groups.table.consumer.get(groupId)
    const memberId = random.pick(['', 'stranger', ...((classic ?? consumer)?.members.keys() ?? [])])
    const epoch = classic?.generationId ?? consumer?.assignmentOf(memberId).epoch ?? 0
    const generationId = epoch + random.below(4) - 2
    const groupInstanceId = random.chance(0.5) ? undefined : instanceId
    const who = { groupId, groupInstanceId, memberId, generationId }
    this.commit(who, [random.below(partitionCount)])
  }

  /** Runs transactions of one producer forever. Each commits offsets, then commits or aborts. */
  transact(producerId: number): void {
    const coordinator = this.#coordinator
    const { random, shard } = coordinator
    if (!coordinator.isUp) {
      coordinator.after(500, () => this.transact(producerId))
      return
    }
    const partitions = [random.below(partitionCount), random.below(partitionCount)]
    const offset = ++this.#count
    const producer = { producerId, producerEpoch: 0 }
    coordinator.whenAnswered(this.#ask(shard, outsider, partitions, producer), ({ reply }) => {
      if (reply !== undefined) this.#unstable.set(producerId, partitions)
      const isCommit = reply !== undefined && random.chance(0.7)
      const committed = isCommit ? partitions : []
      coordinator.after(random.below(1_500), () => this.#end(producerId, committed, offset))
    })
    if (random.chance(0.3)) this.commit(outsider, [random.below(partitionCount)])
  }

  fetch(groupId: string, requireStable: boolean): void {
    const coordinator = this.#coordinator
    if (!coordinator.isUp) return
    const partitions = Array.from({ length: partitionCount }, (_, partition) => partition)
    const topics = [{ topic: 't', topicId: undefined, partitions }]
    const request = { groupId, topics, requireStable }
    const isTransactional = requireStable && groupId === transactionalGroup
    const unstable = isTransactional ? [...this.#unstable.values()].flat() : []
    const asked = coordinator.shard.ask<OffsetFetchReply>(replyTo => {
      return { kind: 'fetchOffsets', request, replyTo }
    })
    coordinator.whenAnswered(asked, ({ reply }: Answered<OffsetFetchReply>) => {
      for (const { partition, offset, isUnstable } of reply?.topics[0]?.partitions ?? []) {
        if (isUnstable) continue
        demand(!unstable.includes(partition), 'TXN-8', () => {
          return `partition ${partition} has an offset in an open transaction, but is stable`
        })
        this.#offsets.fetched(groupId, partition, offset, coordinator.nowMs)
      }
    })
  }

  /** Retries the marker until it is acknowledged, as a transaction coordinator does. */
  #end(producerId: number, committed: readonly number[], offset: number): void {
    const coordinator = this.#coordinator
    const retry = () => coordinator.after(200, () => this.#end(producerId, committed, offset))
    this.#unstable.delete(producerId)
    if (!coordinator.isUp) {
      retry()
      return
    }
    for (const partition of committed)
      this.#offsets.attempted(transactionalGroup, partition, offset)
    const asked = coordinator.shard.endTransaction(producerId, committed.length > 0)
    coordinator.whenAnswered(asked, ({ error }) => {
      if (error !== undefined) {
        retry()
        return
      }
      for (const index of committed) this.#offsets.acknowledged(transactionalGroup, index, offset)
      coordinator.after(coordinator.random.below(1_000), () => this.transact(producerId))
    })
  }

  #ask(shard: TestShard, who: Committer, indexes: readonly number[], producer?: Producer) {
    const offset = this.#count
    const partitions = indexes.map(partition => {
      return { partition, offset, leaderEpoch: -1, metadata: '' }
    })
    const topics = [{ topic: 't', topicId: 't', partitions }]
    const request = { ...who, retentionMs: undefined, knowsGroupIdNotFound: true, topics, producer }
    const before = shard.log.endOffset
    const asked = shard.commitOffset(offset, request)
    if (shard.log.endOffset > before) checkAcceptedCommit(request, shard.groups.table)
    return asked
  }
}

const outsider: Committer = {
  groupId: transactionalGroup,
  groupInstanceId: undefined,
  memberId: '',
  generationId: -1,
}
