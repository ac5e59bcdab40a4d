// Remembers the last position and the topic id of each partition that is no longer assigned. If the
// partition is assigned again, a changed id shows that the topic was re-created. An "unknown topic"
// error cannot show this, because a broker with stale metadata also returns that error.

import { type Uuid, zeroUuid } from '@klamm/base'
import { maxLastPositions } from '../../limits.ts'

export interface LastPosition {
  readonly topic: string
  /** The topic name and partition index, in the form `topic-partition`. */
  readonly key: string
  readonly topicId: Uuid
  /** -1 if the position was unknown. */
  readonly position: number
  /** See `FetchPartition.isRecreated`. */
  readonly isRecreated: boolean
}

export class LastPositions {
  readonly #byKey = new Map<string, LastPosition>()

  add({ topic, key, topicId, position, isRecreated }: LastPosition): void {
    if (topicId === zeroUuid) return
    this.#byKey.set(key, { topic, key, topicId, position, isRecreated })
    const [oldest = key] = this.#byKey.keys()
    if (this.#byKey.size > maxLastPositions) this.#byKey.delete(oldest)
  }

  get(key: string): LastPosition | undefined {
    return this.#byKey.get(key)
  }

  take(key: string): LastPosition | undefined {
    const last = this.#byKey.get(key)
    this.#byKey.delete(key)
    return last
  }

  retain(isNeeded: (last: LastPosition) => boolean): void {
    for (const [key, last] of this.#byKey) if (!isNeeded(last)) this.#byKey.delete(key)
  }
}
