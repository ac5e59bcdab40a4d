// The leader's side of one push stream: it sends a follower the batches of a busy partition as they
// are appended, without waiting for a fetch. See
// docs/internals/design/replication.md#push-replication.

import type { PartitionLeader } from '../../partition/core/partition-leader.ts'

/**
 * Only a follower in the ISR gets pushes. Whatever else it has to learn, such as a new log start
 * offset, it learns from a fetch.
 */
export function mayPush(leader: PartitionLeader, replicaId: number): boolean {
  const follower = leader.followers.get(replicaId)
  return (
    follower?.logStartOffset === leader.logStartOffset && leader.partition.isr.includes(replicaId)
  )
}

export class PushStream {
  /** The end of what has been sent. */
  #nextOffset: number
  /** The end offset and the size of each unacknowledged append, in turns. */
  readonly #unacknowledged: number[] = []
  #isRecent = true

  constructor(fromOffset: number) {
    this.#nextOffset = fromOffset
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

  /** Call at intervals. True if nothing was sent since the last call, and all is acknowledged. */
  isIdle(): boolean {
    const wasRecent = this.#isRecent
    this.#isRecent = false
    return !wasRecent && this.#unacknowledged.length === 0
  }
}
