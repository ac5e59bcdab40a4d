// The part of a store's leader that runs a subscription: it keeps a reader on the topic, and ends
// the builds that are gone. See docs/internals/design/subscriptions.md.

import { reviewPassedOver } from '../rules/late-events.ts'
import { missPeriods } from '../rules/passing-over.ts'
import {
  type Absences,
  connectedWorkers,
  endAbsentBuilds,
  sweepUnhandled,
} from '../rules/subscribers.ts'
import type { LeaderPart, StoreLeader } from '../serving/store-leader.ts'
import type { Subscription } from '../state/meta.ts'
import { seek } from '../state/subscription.ts'
import { type ReaderServices, TopicReader } from './topic-reader.ts'

const reviewIntervalMs = 1_000

export class TopicFeed implements LeaderPart {
  readonly #leader: StoreLeader
  readonly #services: ReaderServices
  #reader: TopicReader | undefined
  /** What the reader was started for. */
  #inputs: readonly unknown[] = []
  #absences: Absences = new Map()
  #sweepCursor: string | undefined
  #nextReviewMs = 0
  /** The skipped time and the number of workers at the last review. */
  #reviewed = ''

  constructor(leader: StoreLeader, services: ReaderServices) {
    this.#leader = leader
    this.#services = services
  }

  beforeCommit(): void {
    const own = this.#leader.store.meta.subscription
    if (own === undefined) return
    this.#follow(own)
    this.#review(own)
    this.#reader?.storeChanged()
  }

  step(): undefined {}

  close(): void {
    if (this.#reader !== undefined) this.#services.release(this.#reader)
    this.#reader = undefined
    this.#leader.store.readFailures = undefined
    this.#leader.store.refusedReads = undefined
  }

  #follow(own: Subscription): void {
    const { store } = this.#leader
    const { source } = store.rules
    // A leader's metadata is never older than that of the one before, so the topic is a new one.
    if (source !== undefined && source.topicId !== own.topicId) {
      own.reset = { reason: 'recreated', at: store.nowMs }
      missPeriods(store, own)
      seek(store, { topicId: source.topicId, offsets: source.leaders.map(() => 0) })
    }
    const inputs = [source, own.generation, own.offsets.length]
    if (inputs.every((each, i) => each === this.#inputs[i])) return
    this.#inputs = inputs
    this.close()
    this.#reader = source && new TopicReader(this.#leader, this.#services, own, source).start()
  }

  #review(own: Subscription): void {
    const { store } = this.#leader
    // A test can skip time at any moment, so it needs each absence noted at once.
    const skippedMs = this.#leader.clock.skippedMs?.() ?? 0
    const inputs = `${skippedMs} ${connectedWorkers(store).length}`
    const isDue = inputs !== this.#reviewed || store.monotonicMs >= this.#nextReviewMs
    if (isDue) {
      this.#reviewed = inputs
      this.#absences = endAbsentBuilds(store, this.#absences, store.monotonicMs + skippedMs)
      this.#sweepCursor = sweepUnhandled(store, this.#sweepCursor)
      const hasMore = reviewPassedOver(store, own) || this.#sweepCursor
      this.#nextReviewMs = store.monotonicMs + (hasMore ? 1 : reviewIntervalMs)
    }
    // The claims of this commit come later, and may decline a waiting job.
    const mayDecline = store.rows.changedLength > 0 || store.meta.declined !== undefined
    if (!isDue || mayDecline || this.#sweepCursor || this.#absences.size > 0)
      this.#leader.callAt(this.#nextReviewMs)
  }
}
