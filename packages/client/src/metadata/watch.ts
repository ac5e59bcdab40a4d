// Subscriptions to metadata changes of a set of topics.

import type { TopicInfo } from './topic-info.ts'

/** The changes that a refresh found. */
export interface MetadataChange {
  /** New topics, and topics whose partitions, leaders or replicas changed. */
  readonly changed: readonly TopicInfo[]
  /** Previously known topics that no longer exist. */
  readonly gone: readonly string[]
}

/** Keeps the metadata of a set of topics fresh until it is disposed of. */
export interface Watch extends Disposable {
  /** Replaces the set of watched topics, and immediately fetches any metadata that is missing. */
  update(topics: Iterable<string> | 'all'): void
  /** Calls the listener after each response or leader hint that changes a watched topic. */
  onChange(listener: (change: MetadataChange) => void): void
}

export interface WatchOptions {
  /**
   * Whether to poll for topics that do not exist, since they may be created soon. Default: true.
   */
  readonly looksForMissing?: boolean
  /** Whether to warn of a topic that stays missing. Default: false. */
  readonly isNeeded?: boolean
}

interface WatchEvents {
  readonly onUpdate: () => void
  readonly onDispose: () => void
}

export class WatchedTopics implements Watch {
  readonly looksForMissing: boolean
  readonly isNeeded: boolean
  readonly #events: WatchEvents
  readonly #listeners: ((change: MetadataChange) => void)[] = []
  #topics: ReadonlySet<string> | 'all' = new Set()
  #isDisposed = false

  constructor(events: WatchEvents, { looksForMissing = true, isNeeded = false }: WatchOptions) {
    this.#events = events
    this.isNeeded = isNeeded
    this.looksForMissing = looksForMissing
  }

  get topics(): ReadonlySet<string> | 'all' {
    return this.#topics
  }

  update(topics: Iterable<string> | 'all'): void {
    if (this.#isDisposed) return
    this.#topics = topics === 'all' ? 'all' : new Set(topics)
    if (this.#topics === 'all' || this.#topics.size > 0) this.#events.onUpdate()
  }

  onChange(listener: (change: MetadataChange) => void): void {
    this.#listeners.push(listener)
  }

  notify(change: MetadataChange): void {
    const mine = this.#filter(change)
    if (mine.changed.length === 0 && mine.gone.length === 0) return
    for (const listener of this.#listeners) listener(mine)
  }

  [Symbol.dispose](): void {
    if (this.#isDisposed) return
    this.#isDisposed = true
    this.#listeners.length = 0
    this.#events.onDispose()
  }

  #filter(change: MetadataChange): MetadataChange {
    const topics = this.#topics
    if (topics === 'all') return change
    return {
      changed: change.changed.filter(({ name }) => topics.has(name)),
      gone: change.gone.filter(name => topics.has(name)),
    }
  }
}
