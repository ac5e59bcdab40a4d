// A consumer's subscription (topic names and patterns) and the topics that currently match it.

import type { Timer } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import type { MetadataChange, Watch } from '../../metadata/watch.ts'
import { NewPartitions } from '../fetch/new-partitions.ts'

/**
 * When a topic that matches a subscribed pattern is deleted, the consumer keeps requesting its
 * metadata for this many ms, in case the topic is re-created. A later re-creation is noticed within
 * `metadataMaxAgeMs`, like any new topic.
 */
const deletedTopicWatchMs = 60_000

export class TopicSubscription implements Disposable {
  readonly newPartitions = new NewPartitions()
  readonly #core: ClientCore
  readonly #watch: Watch
  #subscribed: readonly (string | RegExp)[]
  /** Topics that match a pattern. */
  #matched = new Set<string>()
  /** Topics that matched a pattern and were recently deleted, with the monotonic deletion time. */
  #deleted: (readonly [string, number])[] = []
  readonly #deletedWatch: Watch
  #deletedTimer: Timer | undefined

  constructor(
    core: ClientCore,
    wanted: readonly (string | RegExp)[],
    onChange: (change: MetadataChange) => void,
  ) {
    this.#core = core
    this.#subscribed = wanted
    this.#watch = core.metadata.watch([], { isNeeded: true })
    this.#deletedWatch = core.metadata.watch([])
    this.#watch.onChange(change => {
      for (const { name, isInternal } of change.changed)
        this.#matchAgainstPatterns(name, isInternal)
      this.#watchForRecreation(change.gone.filter(name => this.#matched.delete(name)))
      onChange(change)
    })
  }

  /** The topics subscribed to by name, whether or not they exist, and those matching a pattern. */
  get topics(): ReadonlySet<string> {
    const names = this.#subscribed.filter(each => typeof each === 'string')
    return new Set([...names, ...this.#matched])
  }

  hasName(topic: string): boolean {
    return this.#subscribed.includes(topic)
  }

  /** Loads the subscribed topics' metadata. Rejects like `Metadata.topics`. */
  async open(allowAutoTopicCreation: boolean, signal: AbortSignal): Promise<void> {
    const { metadata, env } = this.#core
    const wanted = this.#subscribed
    const hasPattern = wanted.some(each => typeof each !== 'string')
    const names = wanted.filter(each => typeof each === 'string')
    const options = { signal, allowAutoTopicCreation }
    const topics = await metadata.topics(hasPattern ? 'all' : names, options)
    this.newPartitions.subscribed(wanted, topics)
    this.#matched.clear()
    for (const { name, isInternal } of topics) this.#matchAgainstPatterns(name, isInternal)
    this.#watch.update(hasPattern ? 'all' : names)
    // Beside a pattern, the next look for a missing topic comes only after `metadataMaxAgeMs`.
    for (const topic of hasPattern ? names.filter(name => !metadata.cached(name)) : [])
      env.log.warn(`topic ${topic} does not exist; check the name, or create it`, { topic })
    if (hasPattern && names.length === 0 && this.#matched.size === 0)
      env.log.warn(`no topic matches ${wanted.join(' or ')} yet; check the pattern, and the ACLs`)
  }

  async update(
    wanted: readonly (string | RegExp)[],
    allowAutoTopicCreation: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    this.#subscribed = wanted
    await this.open(allowAutoTopicCreation, signal)
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]()
    this.#deletedWatch[Symbol.dispose]()
    this.#deletedTimer?.cancel()
  }

  #watchForRecreation(deleted: readonly string[]): void {
    if (deleted.length === 0) return
    const { clock } = this.#core.env
    const nowMs = clock.monotonicMs()
    const recent = this.#deleted.filter(([, atMs]) => nowMs - atMs < deletedTopicWatchMs)
    this.#deleted = [...recent, ...deleted.map(name => [name, nowMs] as const)]
    this.#deletedWatch.update(this.#deleted.map(([name]) => name))
    this.#deletedTimer?.cancel()
    this.#deletedTimer = clock.setTimer(deletedTopicWatchMs, () => this.#deletedWatch.update([]))
  }

  #matchAgainstPatterns(name: string, isInternal: boolean): void {
    // Patterns never match internal topics such as `__consumer_offsets`.
    if (isInternal) return
    for (const pattern of this.#subscribed) {
      if (typeof pattern === 'string') continue
      // A pattern with the g or y flag keeps state between matches.
      pattern.lastIndex = 0
      if (pattern.test(name)) this.#matched.add(name)
    }
  }
}
