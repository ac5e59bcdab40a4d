// The state that all share partitions of one group on this broker have in common: the group's
// configs, rate limits and topic priorities.

import { type ShareGroupConfig, shareGroupConfig } from '../config/share-group-config.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { Priorities } from './core/priorities.ts'
import { type Rate, RateLimiter, shareOfRate } from './core/rate-limit.ts'
import type { ShareOptions } from './share-context.ts'

type Options = Pick<ShareOptions, 'brokerId' | 'image' | 'layers'>

export interface RateLimit {
  readonly limiter: RateLimiter
  /** The portion of the group's rate limit that applies to this broker. */
  readonly rate: Rate
}

export function configOfGroup(groupId: string, { image, layers }: Options): ShareGroupConfig {
  return shareGroupConfig(image().configs.of('group', groupId), layers())
}

export class ShareGroup {
  readonly id: string
  readonly #options: Options
  /**
   * The rate limiters, keyed by topic name. The topics in `klamm.priority.topics` all share the
   * limiter of the first topic in that list.
   */
  readonly #limiters = new Map<string, RateLimiter>()
  readonly #rates = new Map<string, Rate>()
  #image: MetadataImage
  #config: ShareGroupConfig
  #priorities: Priorities

  constructor(id: string, options: Options) {
    this.id = id
    this.#options = options
    this.#image = options.image()
    this.#config = configOfGroup(id, options)
    this.#priorities = new Priorities(this.#config.priorityTopics)
  }

  get config(): ShareGroupConfig {
    if (this.#image !== this.#options.image()) this.#update()
    return this.#config
  }

  /** Undefined if the group has no priority topics. */
  get priorities(): Priorities | undefined {
    return this.config.priorityTopics.length > 0 ? this.#priorities : undefined
  }

  /** Each topic has its own rate limit, except that the priority topics share a single limit. */
  rateLimit(topic: string): RateLimit | undefined {
    const { rateLimit, priorityTopics } = this.config
    if (rateLimit === undefined) return undefined
    const topics = priorityTopics.includes(topic) ? priorityTopics : [topic]
    const [key = topic] = topics
    const limiter = this.#limiters.get(key) ?? new RateLimiter()
    const rate = this.#rates.get(key) ?? this.#localRate(rateLimit, topics)
    this.#limiters.set(key, limiter)
    this.#rates.set(key, rate)
    return { limiter, rate }
  }

  /**
   * Drops the rate limiters that have no deliveries in their window. Returns true if none is left.
   */
  pruneRateLimits(nowMs: number): boolean {
    for (const topic of this.#limiters.keys()) {
      const limit = this.rateLimit(topic)
      if (limit?.limiter.allowed(limit.rate, nowMs) === limit?.rate.max)
        this.#limiters.delete(topic)
    }
    return this.#limiters.size === 0
  }

  #localRate(rate: Rate, topics: readonly string[]): Rate {
    const partitions = topics.flatMap(name => this.#image.topics.byName(name)?.partitions ?? [])
    const led = partitions.filter(({ leader }) => leader === this.#options.brokerId).length
    return shareOfRate(rate, Math.max(1, led), Math.max(1, partitions.length))
  }

  #update(): void {
    const before = this.#config.priorityTopics.join()
    this.#image = this.#options.image()
    this.#config = configOfGroup(this.id, this.#options)
    this.#rates.clear()
    const { priorityTopics } = this.#config
    if (priorityTopics.join() !== before) this.#priorities = new Priorities(priorityTopics)
  }
}
