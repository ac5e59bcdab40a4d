// The last position in partitions that a consumer no longer has, with the id of their topic. When
// such a partition returns, the id shows whether the topic was re-created meanwhile. It may not
// have been: a broker with stale metadata reports an existing topic as unknown.

import { type Uuid, zeroUuid } from '@klamm/base'
import { maxBookmarks } from '../../limits.ts'

export interface Bookmark {
  readonly topic: string
  /** `topic-partition`. */
  readonly key: string
  readonly topicId: Uuid
  /** -1 if the position was unknown. */
  readonly position: number
  /** See `FetchPartition`. */
  readonly isRecreated: boolean
}

export class Bookmarks {
  readonly #byKey = new Map<string, Bookmark>()

  add({ topic, key, topicId, position, isRecreated }: Bookmark): void {
    if (topicId === zeroUuid) return
    this.#byKey.set(key, { topic, key, topicId, position, isRecreated })
    const [oldest = key] = this.#byKey.keys()
    if (this.#byKey.size > maxBookmarks) this.#byKey.delete(oldest)
  }

  get(key: string): Bookmark | undefined {
    return this.#byKey.get(key)
  }

  take(key: string): Bookmark | undefined {
    const bookmark = this.#byKey.get(key)
    this.#byKey.delete(key)
    return bookmark
  }

  retain(isNeeded: (bookmark: Bookmark) => boolean): void {
    for (const [key, bookmark] of this.#byKey) if (!isNeeded(bookmark)) this.#byKey.delete(key)
  }
}
