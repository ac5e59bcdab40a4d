// The changes of one broker's job stores that wait for a commit of any of them. Appends of one tick
// share a flush, and a frame to each follower.

import { TransientSet } from '@klamm/base'

export class SharedCommits {
  /** Each makes a change of its store. At most one for each store. */
  readonly waiting: TransientSet<() => void> = new TransientSet()

  /** Call after a change that has appended. */
  join(): void {
    if (this.waiting.size === 0) return
    const changes = this.waiting.values()
    this.waiting.clear()
    for (const change of changes) change()
  }
}
