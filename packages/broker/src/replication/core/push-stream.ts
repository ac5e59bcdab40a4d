// The leader's side of one push stream: what a follower has been sent of a partition, and whether
// the stream goes on. See docs/internals/design/replication.md#push-replication.

import type { PartitionLeader } from '../../partition/core/partition-leader.ts'

export class PushStream {
  readonly #leader: PartitionLeader
  readonly #replicaId: number
  /** The end of what has been sent. */
  #nextOffset: number
  /** The end offset and the size of each unacknowledged append, in turns. */
  readonly #unacknowledged: number[] = []
  /** Whether the stream has opened, woken or sent records since the last review. */
  #isRecent = true
  sentHighWatermark = -1

  constructor(leader: PartitionLeader, replicaId: number, fromOffset: number) {
    this.#leader = leader
    this.#replicaId = replicaId
    this.#nextOffset = fromOffset
  }

  /**
   * Only a follower in the ISR gets pushes. Whatever else it has to learn, such as a new log start
   * offset, it learns from a fetch.
   */
  get isAllowed(): boolean {
    const { followers, logStartOffset, partition } = this.#leader
    const follower = followers.get(this.#replicaId)
    return follower?.logStartOffset === logStartOffset && partition.isr.includes(this.#replicaId)
  }

  get owesHighWatermark(): boolean {
    return this.sentHighWatermark < this.#leader.highWatermark
  }

  /** Whether consumers read from the follower, so that a high watermark is worth a frame. */
  get hasConsumers(): boolean {
    return this.#leader.followers.get(this.#replicaId)?.hasConsumers === true
  }

  get nextOffset(): number {
    return this.#nextOffset
  }

  sent(endOffset: number, bytes: number): void {
    this.#nextOffset = endOffset
    this.#unacknowledged.push(endOffset, bytes)
    this.#isRecent = true
  }

  /** Returns the size of the appends that the follower now has durably. */
  acknowledged(durableEndOffset: number): number {
    const appends = this.#unacknowledged
    let [count, bytes] = [0, 0]
    for (; count < appends.length && (appends[count] as number) <= durableEndOffset; count += 2) {
      bytes += appends[count + 1] as number
    }
    if (count === appends.length) appends.length = 0
    else appends.splice(0, count)
    return bytes
  }

  /**
   * Call at intervals, until the stream is `idle`: all is committed, and nothing was sent since the
   * last call. It is `stalled` if it waits for something else than its own acknowledgements, such
   * as another replica or room in the window. Only fetches then show that the follower keeps up.
   */
  review(): 'active' | 'idle' | 'stalled' {
    const wasRecent = this.#isRecent
    this.#isRecent = false
    if (wasRecent || this.#unacknowledged.length > 0) return 'active'
    const hasSentAll = this.#nextOffset === this.#leader.logEndOffset
    if (!hasSentAll || !this.#leader.isFollowerIdle(this.#replicaId)) return 'stalled'
    this.#isRecent = true
    return 'idle'
  }
}
