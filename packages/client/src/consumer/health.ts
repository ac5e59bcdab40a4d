// A consumer's state and statistics for health checks.

import type { Engine } from './engine.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'

/**
 * - `idle`: not running.
 * - `joining`: waiting for the first assignment.
 * - `running`: has an assignment.
 * - `rebalancing`: the assignment is changing.
 * - `suspended`: no response from the coordinator for a whole session timeout; delivery is paused.
 * - `failed`: stopped by a fatal error.
 * - `closed`: closed permanently.
 */
export type ConsumerState =
  'idle' | 'joining' | 'running' | 'rebalancing' | 'suspended' | 'failed' | 'closed'

/** A consumer's state, lag and latest activity. */
export interface ConsumerHealth {
  readonly state: ConsumerState
  /**
   * Time of the last successful heartbeat, in ms since the Unix epoch; undefined before the first.
   */
  readonly lastHeartbeatAt: number | undefined
  readonly lastFetchAt: number | undefined
  /** Time at which a fetched batch was last fully processed. */
  readonly lastProgressAt: number | undefined
  /** Total consumer lag in messages; undefined while the lag of any partition is unknown. */
  readonly lag: number | undefined
  /** The number of paused partitions. */
  readonly paused: number
  /** The number of assignments received so far. */
  readonly rebalances: number
  /**
   * The partitions whose next message is between its `attempts`, or has been in a handler for
   * longer than `slowHandlerMs`. Absent if there are none.
   */
  readonly blocked?: readonly (TopicPartition & {
    readonly offset: number
    readonly reason: 'retrying' | 'slow'
  })[]
}

/** The consumer's lag in one partition, in messages. */
export interface PartitionLag extends TopicPartition {
  /** Undefined until the first fetch. */
  readonly lag: number | undefined
}

type AnyEngine = Pick<
  Engine<unknown, unknown>,
  | 'owned'
  | 'group'
  | 'driver'
  | 'lastProgressAtMs'
  | 'hasMembershipFailed'
  | 'attempts'
  | 'slowHandlers'
> & {
  readonly delivery: { readonly isSuspended: boolean }
  readonly listener: Pick<Engine<unknown, unknown>['listener'], 'rebalances' | 'lastHeartbeatAtMs'>
}

export function healthOf(
  engine: AnyEngine | undefined,
  state: 'closed' | 'failed' | undefined,
  isReadCommitted: boolean,
): ConsumerHealth {
  const lags = partitionLag(engine, isReadCommitted)
  let lag: number | undefined = 0
  for (const each of lags) {
    lag = lag === undefined || each.lag === undefined ? undefined : lag + each.lag
  }
  let paused = 0
  for (const { fetch } of engine?.owned.values() ?? []) if (fetch.isPaused) paused += 1
  const blocked = engine === undefined ? [] : blockedOf(engine)
  return {
    state: state ?? stateOf(engine),
    lastHeartbeatAt: engine?.listener.lastHeartbeatAtMs,
    lastFetchAt: engine?.driver.lastFetchAtMs,
    lastProgressAt: engine?.lastProgressAtMs,
    lag: engine === undefined ? undefined : lag,
    paused,
    rebalances: engine?.listener.rebalances ?? 0,
    ...(blocked.length > 0 && { blocked }),
  }
}

function blockedOf(engine: AnyEngine): NonNullable<ConsumerHealth['blocked']> {
  const slow = engine.slowHandlers.list().map(({ topic, partition, offset }) => {
    return { topic, partition, offset, reason: 'slow' as const }
  })
  const retrying = [...engine.owned.values()].flatMap(({ key, topic, partition, fetch }) => {
    if (engine.attempts?.retryAtMs(key, fetch.position) === undefined) return []
    return { topic, partition, offset: fetch.position, reason: 'retrying' as const }
  })
  return [...slow, ...retrying]
}

function stateOf(engine: AnyEngine | undefined): ConsumerState {
  if (engine === undefined) return 'idle'
  if (engine.hasMembershipFailed) return 'failed'
  if (engine.delivery.isSuspended) return 'suspended'
  for (const { fetch } of engine.owned.values()) {
    if (fetch.isHeld) return engine.listener.rebalances > 1 ? 'rebalancing' : 'joining'
  }
  if (engine.group === undefined) return engine.owned.size > 0 ? 'running' : 'joining'
  if (engine.group.isStable) return 'running'
  return engine.listener.rebalances > 0 ? 'rebalancing' : 'joining'
}

export function partitionLag(
  engine: Pick<AnyEngine, 'owned'> | undefined,
  isReadCommitted: boolean,
): PartitionLag[] {
  return [...(engine?.owned.values() ?? [])].map(({ topic, partition, fetch }) => {
    const end = isReadCommitted ? fetch.lastStableOffset : fetch.highWatermark
    const isKnown = end >= 0 && fetch.position >= 0
    return { topic, partition, lag: isKnown ? Math.max(0, end - fetch.position) : undefined }
  })
}
