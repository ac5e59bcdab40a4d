// Lets the group leader watch the partition counts of all topics it has assigned, including topics
// that only other members subscribe to.

import type { ClientCore } from '../../../core.ts'
import type { MetadataChange, Watch } from '../../../metadata/watch.ts'

export class AssignedTopicsWatcher implements Disposable {
  readonly #metadata: ClientCore['metadata']
  readonly #watch: Watch
  readonly #onChanged: (topic: string) => void
  /**
   * The partition count of each topic when it was assigned; 0 for a nonexistent topic. Undefined
   * while not watching.
   */
  #partitionCounts: ReadonlyMap<string, number> | undefined

  /** `onChanged` is called with a topic that must be reassigned. */
  constructor(core: ClientCore, onChanged: (topic: string) => void) {
    this.#onChanged = onChanged
    this.#metadata = core.metadata
    this.#watch = core.metadata.watch([])
    this.#watch.onChange(change => this.#onMetadataChange(change))
  }

  watch(partitionCounts: ReadonlyMap<string, number>): void {
    this.#partitionCounts = partitionCounts
    this.#watch.update(partitionCounts.keys())
    // The metadata watch does not report changes that arrived while the assignor was running, so
    // compare with the cached metadata now.
    const known = [...partitionCounts.keys()].flatMap(name => this.#metadata.cached(name) ?? [])
    this.#onMetadataChange({ changed: known, gone: [] })
  }

  /**
   * Stops watching. Called when a new assignment is being computed or another member is the leader.
   */
  unwatch(): void {
    this.#partitionCounts = undefined
    this.#watch.update([])
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]()
  }

  #onMetadataChange({ changed, gone }: MetadataChange): void {
    const counts = this.#partitionCounts
    if (counts === undefined) return
    const grown = changed.find(({ name, partitions }) => counts.get(name) !== partitions.length)
    const topic = grown?.name ?? gone.find(name => counts.get(name) !== 0)
    if (topic !== undefined) this.#onChanged(topic)
  }
}
