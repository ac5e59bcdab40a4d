// What a member owns, what it was assigned, and so what it has to give up and what comes new.

import {
  countOf,
  difference,
  listOf,
  noPartitions,
  type Partitions,
  partitionsOf,
} from '../assignors/partitions.ts'

/** Kafka's "no generation". */
export const noGeneration = -1

/** Always true: nothing is owned without a generation that gave it. */
export class Holdings {
  readonly #isCooperative: boolean
  #topics: ReadonlySet<string> = new Set()
  #owned: Partitions = noPartitions
  #generationId = noGeneration
  #assigned: Partitions = noPartitions
  #unsubscribed: readonly string[] = []

  /** Cooperative members keep what they own while they join again (KIP-429). */
  constructor(isCooperative: boolean) {
    this.#isCooperative = isCooperative
  }

  get owned(): Partitions {
    return this.#owned
  }

  /** The generation that gave it: older than the member's own when a SyncGroup failed (KIP-792). */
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

  /** What is to be given up before a join. */
  get surplusForJoin(): Partitions {
    return difference(this.#owned, this.#keptThroughJoin)
  }

  /** These were revoked. */
  release(partitions: Partitions): void {
    this.#owned = difference(this.#owned, partitions)
  }

  /**
   * The leader's word. Leaders may assign what a member did not ask for, again and again: that is
   * left alone. A topic that was given up since the join makes the member join once more anyway.
   */
  assign(partitions: Partitions): void {
    this.#unsubscribed = [...partitions.keys()].filter(topic => !this.#topics.has(topic))
    const wanted = listOf(partitions).filter(({ topic }) => this.#topics.has(topic))
    this.#assigned = partitionsOf(wanted)
  }

  /** What is to be given up after `assign`. */
  get surplus(): Partitions {
    return difference(this.#owned, this.#assigned)
  }

  /** Owns what was assigned, all surplus being gone. Returns what is new. */
  take(generationId: number): Partitions {
    const added = difference(this.#assigned, this.#owned)
    this.#owned = this.#assigned
    this.#generationId = generationId
    return added
  }

  /** All of it is somebody else's. Returns what that was. */
  lose(): Partitions {
    const lost = this.#owned
    this.#owned = noPartitions
    this.#generationId = noGeneration
    return lost
  }

  get #keptThroughJoin(): Partitions {
    if (!this.#isCooperative || countOf(this.#owned) === 0) return noPartitions
    return partitionsOf(listOf(this.#owned).filter(({ topic }) => this.#topics.has(topic)))
  }
}
