// The options with which an application takes part in rebalances.

import { mustBe } from '../option-checks.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'

/** The second argument of a rebalance hook. */
export interface RebalanceContext {
  /** Aborts when the hook's time is up, or the consumer no longer needs its result. */
  readonly signal: AbortSignal
}

/** The second argument of `onPartitionsRevoked`. */
export interface RevocationContext extends RebalanceContext {
  /** Commits the processed offsets of the revoked partitions, and of no others. */
  commit(): Promise<void>
}

// biome-ignore lint/suspicious/noExplicitAny: `unknown` makes `() => consumer.commit()` circular.
type Hook<Context> = (partitions: readonly TopicPartition[], context: Context) => any

/**
 * Functions that a consumer awaits when its partitions change, while the others continue. A hook
 * that throws is called again, so it must be safe to repeat. If it fails for all of `retryFor`, the
 * consumer stops with ERR_HANDLER.
 */
export interface RebalanceHooks {
  /** Runs before any message of these partitions is delivered. Load state and `seek` here. */
  readonly onPartitionsAssigned?: Hook<RebalanceContext> | undefined
  /**
   * Runs after the last handler of these partitions and before another member gets them, also on
   * `stop` and `close`. Flush and commit here.
   */
  readonly onPartitionsRevoked?: Hook<RevocationContext> | undefined
  /**
   * Runs for partitions that end without a completed revocation. Another member may own them
   * already, so discard their state. Commits for them are rejected.
   */
  readonly onPartitionsLost?: Hook<RebalanceContext> | undefined
}

/** Undefined if there is no hook. Throws ERR_INVALID_ARGUMENT. */
export function resolveHooks(options: RebalanceHooks): RebalanceHooks | undefined {
  const names = ['onPartitionsAssigned', 'onPartitionsRevoked', 'onPartitionsLost'] as const
  const hooks = names.flatMap(name => {
    const hook: unknown = options[name]
    if (hook === undefined) return []
    if (typeof hook === 'function') return [[name, hook.bind(options)]]
    throw mustBe(name, 'a function', hook)
  })
  return hooks.length === 0 ? undefined : Object.fromEntries(hooks)
}
