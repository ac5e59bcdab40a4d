// The subscriptions of a topic. Each is a queue, whose routes have its jobs and dead letters.

import type { SubscriptionState } from '@klamm/inspect/state/types'
import type { Page } from './common.ts'

/**
 * GET /api/v1/topics/:topic/subscriptions?search=&sort=&page=&pageSize=
 *
 * Sorts by `name` (the default), `lag`, `dead` or `workers`.
 */
export interface SubscriptionsPage extends Page<SubscriptionState> {
  /** Of all the topic's subscriptions. The figures are null if one could not be read. */
  readonly all: {
    readonly count: number
    readonly maxLag: number | null
    readonly deadLetters: number | null
  }
}

/**
 * GET /api/v1/queues/:name/replay?from= previews what a POST with `{ from }` does. `from` is
 * `start` or a past time in ms since the epoch, as text. The figures count offsets.
 */
export type ReplayPreview = Readonly<Record<'repeated' | 'skipped', number>>

/** POST /api/v1/queues/:name/passed-over -> { count }. Without `events`, it applies to all. */
export interface PassedOverRequest {
  readonly action: 'deliver' | 'drop'
  readonly events?: readonly string[] | undefined
}

export type { SubscriptionState }
