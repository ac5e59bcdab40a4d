// Runs on the quorum leader and maintains the set of voters (KIP-853):
// - A voter that has lost its directory or its Raft state returns with a new directory id. The
//   leader removes the old replica from the voters and then adds the new replica.
// - There may be too few voters after the cluster grows or a voter is removed. The leader then
//   promotes an observer.
//
// A voter is never removed only because it is offline. While the autopilot runs, it chooses the
// voters instead.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import type { ConfigChange, ConfigChangeResult, FollowerStatus, Status, VoterId } from '@klamm/raft'
import { voterCount } from '../config/voter-count.ts'
import type { BrokerImage } from '../metadata/index.ts'

type SeenStatus = Pick<Status, 'id' | 'role' | 'configuration' | 'followers' | 'lastIndex'>
type Brokers = ReadonlyMap<number, Pick<BrokerImage, 'zone' | 'fenced'>>

export interface VoterManagerOptions {
  readonly clock: Clock
  readonly log: Logger
  /** The registered brokers, by id. */
  readonly brokers: () => Brokers
  readonly status: () => SeenStatus
  readonly change: (change: ConfigChange) => ConfigChangeResult
  readonly isSuspended?: () => boolean
}

/**
 * Check interval in ms. Each check makes at most one change, so replacing a voter takes two checks.
 */
const intervalMs = 500

/**
 * A replica counts as offline if the leader has had no contact with it for this many ms. Only
 * offline voters are replaced, so that two processes with the same broker id do not keep replacing
 * each other as the voter.
 */
const offlineAfterMs = 3_000

/**
 * The maximum number of entries by which an observer may lag when it is promoted. A new voter
 * counts toward the majority immediately, so it must be nearly caught up.
 */
const maxLagEntries = 100

export class VoterManager implements Disposable {
  readonly #options: VoterManagerOptions
  #timer: Timer | undefined

  constructor(options: VoterManagerOptions) {
    this.#options = options
  }

  /**
   * While this node is the quorum leader, periodically checks whether a voter must be added or
   * replaced. Any other role stops the checks.
   */
  roleChanged(role: Status['role']): void {
    this[Symbol.dispose]()
    if (role === 'leader') this.#schedule()
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(intervalMs, () => {
      this.#check()
      this.#schedule()
    })
  }

  #check(): void {
    const { clock, log, brokers, status, change, isSuspended } = this.#options
    if (isSuspended?.()) return
    const next = nextChange(status(), brokers(), clock.monotonicMs())
    if (next === undefined) return
    // A rejected change (for example, while another is pending) is retried at the next check.
    if (!change(next).ok) return
    // A cluster that grows adds voters. One is removed only after the loss of its disk.
    const level = next.kind === 'addVoter' ? 'info' : 'warn'
    log[level]('changing the quorum voters', { change: next.kind, ...next.voter })
  }
}

/** The next voter change to make, if any. */
export function nextChange(
  status: SeenStatus,
  brokers: Brokers,
  nowMs: number,
): ConfigChange | undefined {
  if (status.role !== 'leader') return undefined
  const { followers, configuration, lastIndex } = status
  const { voters } = configuration
  const ready = followers.filter(follower => {
    const isNear = lastIndex - follower.matchIndex <= maxLagEntries
    return !follower.isVoter && !isOffline(follower, nowMs) && isNear && isReplicating(follower)
  })
  for (const { id } of ready) {
    const old = voters.find(({ nodeId }) => nodeId === id.nodeId)
    if (old !== undefined && old.nodeId !== status.id.nodeId) {
      const isGone = isOffline(followerOf(followers, old), nowMs)
      if (isGone) return { kind: 'removeVoter', voter: old }
    }
  }
  if (voters.length >= voterCount(brokers.size)) return undefined
  const voter = nextVoter(ready, voters, brokers)
  return voter === undefined ? undefined : { kind: 'addVoter', voter }
}

/** Picks a candidate from the zone with the fewest voters, so the quorum survives a zone outage. */
function nextVoter(
  ready: readonly FollowerStatus[],
  voters: readonly VoterId[],
  brokers: Brokers,
): VoterId | undefined {
  const zoneOf = ({ nodeId }: VoterId): string | undefined => brokers.get(nodeId)?.zone
  const votesBeside = (id: VoterId): number =>
    voters.filter(voter => zoneOf(voter) === zoneOf(id)).length
  const candidates = ready
    .map(({ id }) => id)
    .filter(({ nodeId }) => brokers.get(nodeId)?.fenced === false)
    .filter(({ nodeId }) => !voters.some(voter => voter.nodeId === nodeId))
  return candidates.sort((a, b) => votesBeside(a) - votesBeside(b) || a.nodeId - b.nodeId)[0]
}

function isReplicating({ state }: FollowerStatus): boolean {
  return state === 'replicate'
}

function followerOf(followers: readonly FollowerStatus[], voter: VoterId) {
  return followers.find(
    ({ id }) => id.nodeId === voter.nodeId && id.directoryId === voter.directoryId,
  )
}

function isOffline(follower: FollowerStatus | undefined, nowMs: number): boolean {
  const heardMs = follower?.lastContactMs
  return heardMs === undefined || nowMs - heardMs >= offlineAfterMs
}
