// Which brokers are new. A deploy and a scale-out begin alike, so any new broker may be about to
// replace all older ones. The newest get a replica of everything, and keep it unless a user has
// limited the deploy window (docs/internals/design/scaling.md#standby-replicas).

import { assert } from '@klamm/base'
import type { AutopilotConfig } from '../../config/autopilot-config.ts'
import { isGone, type Member, type Members, stays, staysSlow } from './members.ts'
import type { Arrivals, Roles } from './stored.ts'
import { fullReplication } from './topic-policy.ts'

export interface ArrivalInput {
  readonly before: Roles | undefined
  readonly members: Members
  readonly config: AutopilotConfig
  readonly hasTopics: boolean
  readonly nowMs: number
}

/** How long after their copies were complete new brokers count as settled. */
const settleMs = 2 * 3_600_000

/** Times the deploy window on one controller's monotonic clock, so it can end late, never early. */
export class DeployWindow {
  /** Since when the newest brokers have had their replicas. Undefined until they have. */
  #copiedSinceMs: number | undefined

  /** When `arrivals` must be called again. */
  endMs({ deployWindowMs }: AutopilotConfig): number | undefined {
    if (this.#copiedSinceMs === undefined) return undefined
    return deployWindowMs >= Number.MAX_SAFE_INTEGER
      ? undefined
      : this.#copiedSinceMs + deployWindowMs
  }

  /** When `arrivals` must be called again for new brokers to settle. */
  settlesMs({ recent, settled = [] }: Arrivals): number | undefined {
    if (this.#copiedSinceMs === undefined || settled.length === recent.length) return undefined
    return this.#copiedSinceMs + settleMs
  }

  arrivals({ before, members, config, hasTopics, nowMs }: ArrivalInput): Arrivals {
    // After a graceful stop, a broker that has given up its place may return as part of a rollback,
    // and is then new again. A crash changes nothing, or it could displace the new brokers'
    // replicas.
    const remains = (id: number): boolean => {
      const member = members.get(id)
      return before?.data.includes(id) || (member?.intent === 'stay' && !isGone(member))
    }
    const { established = [...members.keys()], recent = [], settled = [] } = before?.arrivals ?? {}
    const known = { established: established.filter(remains), recent: recent.filter(remains) }
    const arrived = [...members.values()]
      .filter(each => stays(each) && ![...established, ...recent].includes(each.id))
      .map(({ id }) => id)
    if (arrived.length > 0 || known.recent.length === 0) this.#copiedSinceMs = undefined
    const isFounding = !hasTopics && members.size <= config.expectedBrokers && recent.length === 0
    const hasEnded = (this.endMs(config) ?? Number.POSITIVE_INFINITY) <= nowMs
    const newer = [...known.recent, ...arrived]
    if (!isFounding && !hasEnded && config.deployWindowMs > 0) {
      const isLongAgo = (this.#copiedSinceMs ?? nowMs) + settleMs <= nowMs
      const ids = known.recent.filter(id => isLongAgo || settled.includes(id))
      return { ...known, recent: newer, ...(ids.length > 0 && { settled: ids }) }
    }
    this.#copiedSinceMs = undefined
    return { established: [...known.established, ...newer], recent: [] }
  }

  /**
   * Starts the window once the copies are complete, however long they took. Topics that are created
   * later are copied too, but do not start it again, or it might never end.
   */
  copied({ recent }: Arrivals, nowMs: number): void {
    if (recent.length > 0) this.#copiedSinceMs ??= nowMs
  }
}

/**
 * The brokers that are to have a replica of everything, newest first. A platform stops the older
 * instances, so the replicas on these outlast those of every other broker. One that crashes keeps
 * its replicas for long enough to restart.
 */
export function successorsOf(
  { established, recent }: Arrivals,
  members: Members,
  { dataBrokers }: AutopilotConfig,
): readonly Member[] {
  assert(!recent.some(id => established.includes(id)), 'a broker is either new or established')
  // A demoted broker does not get in sync, and must not keep newer ones from becoming ready.
  return recent
    .toReversed()
    .flatMap(id => members.get(id) ?? [])
    .filter(each => each.intent === 'stay' && (each.isActive || each.mayReturnSoon))
    .filter((each, i) => i === 0 || !staysSlow(each))
    .slice(0, Math.min(dataBrokers, fullReplication))
}
