// Tracks the partitions that a member currently owns and the partitions that the leader has
// assigned to it. The difference determines which partitions to revoke and which are new.

import {
  countOf,
  difference,
  listOf,
  noPartitions,
  type Partitions,
  partitionsOf,
} from '../../assignors/partitions.ts'

/** The generation id that Kafka uses for a member that has no generation. */
export const noGeneration = -1

/**
 * Invariant: while the member owns partitions, `generationId` is the generation in which they were
 * assigned.
 */
export class MemberPartitions {
  readonly #isCooperative: boolean
  #topics: ReadonlySet<string> = new Set()
  #owned: Partitions = noPartitions
  #generationId = noGeneration
  #assigned: Partitions = noPartitions
  #unsubscribed: readonly string[] = []

  /** Cooperative members keep their partitions while rejoining (KIP-429). */
  constructor(isCooperative: boolean) {
    this.#isCooperative = isCooperative
  }

  get owned(): Partitions {
    return this.#owned
  }

  /**
   * The generation in which `owned` was assigned. It is older than the member's current generation
   * if a SyncGroup failed (KIP-792).
   */
  get generationId(): number {
    return this.#generationId
  }

  get isEmpty(): boolean {
    return this.#owned.size === 0
  }

  /** Topics of the last assignment that this member does not subscribe to. */
  get unsubscribed(): readonly string[] {
    return this.#unsubscribed
  }

  subscribe(topics: Iterable<string>): void {
    this.#topics = new Set(topics)
  }

  /** The partitions to revoke before joining. */
  get toRevokeBeforeJoin(): Partitions {
    return difference(this.#owned, this.#keptDuringJoin)
  }

  /** Removes partitions that have been revoked. */
  release(partitions: Partitions): void {
    this.#owned = difference(this.#owned, partitions)
  }

  /**
   * Stores the assignment from the group leader, except for topics that this member does not
   * subscribe to. The member does not rejoin because of such topics. The leader might assign them
   * again in every rebalance, so rejoining could loop forever. If the member has just unsubscribed
   * from them, the subscription change triggers a rejoin anyway.
   */
  assign(partitions: Partitions): void {
    this.#unsubscribed = [...partitions.keys()].filter(topic => !this.#topics.has(topic))
    const wanted = listOf(partitions).filter(({ topic }) => this.#topics.has(topic))
    this.#assigned = partitionsOf(wanted)
  }

  /** The owned partitions that are not in the assignment last passed to `assign`. */
  get toRevoke(): Partitions {
    return difference(this.#owned, this.#assigned)
  }

  /**
   * Takes ownership of the assigned partitions, and returns those that the member did not own
   * before. Call this method after any revocation has finished.
   */
  acceptAssignment(generationId: number): Partitions {
    const added = difference(this.#assigned, this.#owned)
    this.#owned = this.#assigned
    this.#generationId = generationId
    return added
  }

  /** Drops all owned partitions and returns them. */
  lose(): Partitions {
    const lost = this.#owned
    this.#owned = noPartitions
    this.#generationId = noGeneration
    return lost
  }

  get #keptDuringJoin(): Partitions {
    if (!this.#isCooperative || countOf(this.#owned) === 0) return noPartitions
    return partitionsOf(listOf(this.#owned).filter(({ topic }) => this.#topics.has(topic)))
  }
}
