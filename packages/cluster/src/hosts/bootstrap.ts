// Decides whether an empty data directory means a new cluster or a lost disk. A voter that lost its
// Raft state must not vote under its old identity (RAFT-16), so a voter starts a new cluster only
// after passing through two bootstrap states:
//    empty    until it has seen every other voter in the state `empty` or `waiting`
//    waiting  (persisted) until it has seen every other voter in the state `waiting` or `started`
// No voter starts before all voters have persisted `waiting`. So if a voter is `empty` while
// another is `started`, the empty voter has lost its data. It then joins as a new replica, and
// becomes a voter again once it has caught up.

import { type Clock, type Logger, NetworkError, Notifier } from '@klamm/base/env'
import type { BootstrapState } from './handshake.ts'
import type { PeerHosts } from './peer-hosts.ts'

/**
 * The pause between polling rounds, in ms: its initial value, its increase per round, and its
 * maximum.
 */
const pauseMs = { first: 50, more: 5, most: 300 }
/** Voters that have not responded are logged once per this many polling rounds. */
const logEveryRounds = 30

/**
 * The next bootstrap step. `ask`: poll the other voters again. `note`: persist the bootstrap state
 * `waiting`. `start`: start as an initial voter. `join`: join an existing cluster as a new replica.
 */
export type Step = 'ask' | 'note' | 'start' | 'join'

/**
 * Decides the next bootstrap step. `others` holds the last known bootstrap state of each other
 * voter, or undefined for a voter that has not responded.
 *
 * The states in `others` may be outdated. That is safe even if the local voter has lost its disk,
 * because they were all observed after the loss. A peer seen as `empty` or `waiting` had not yet
 * started Raft at the time of the loss. That peer therefore cannot be relying on a vote or
 * acknowledgement that the local voter has forgotten.
 */
export function nextStep(
  own: Exclude<BootstrapState, 'started'>,
  others: readonly (BootstrapState | undefined)[],
): Step {
  if (own === 'empty' && others.includes('started')) return 'join'
  const wanted: readonly (BootstrapState | undefined)[] =
    own === 'empty' ? ['empty', 'waiting'] : ['waiting', 'started']
  if (!others.every(standing => wanted.includes(standing))) return 'ask'
  return own === 'empty' ? 'note' : 'start'
}

export interface BootstrapOptions {
  /** The ids of the other voters. */
  readonly others: readonly number[]
  /**
   * If false, a voter with an empty data directory never creates a new cluster, and only joins an
   * existing one. Default: true.
   */
  readonly mayBootstrap?: boolean
  /** The network must already be listening. Its handshakes carry this voter's bootstrap state. */
  readonly network: Pick<PeerHosts, 'standing' | 'onIncomingPeer' | 'fetchBootstrapState'>
  /** Persists this voter's bootstrap state as `waiting`. */
  readonly persistWaiting: () => Promise<void>
  readonly clock: Pick<Clock, 'setTimer'>
  readonly log: Logger
  readonly signal: AbortSignal
}

/**
 * Polls the other voters for their bootstrap states (`empty`, `waiting` or `started`), and resolves
 * with 'start' (as an initial voter) or 'join' (as a new replica). Each request also carries this
 * voter's own state, so the polled voter learns that state without having to poll for it. Rejects
 * with `signal.reason`.
 */
export async function bootstrapWithVoters(
  first: Exclude<BootstrapState, 'started'>,
  meeting: BootstrapOptions,
): Promise<'start' | 'join'> {
  const { others, network, persistWaiting, clock, log, signal } = meeting
  const seen = new Map<number, BootstrapState | undefined>(others.map(id => [id, undefined]))
  const news = new Notifier(clock)
  let own = first
  const step = (): Step => {
    const next = nextStep(own, [...seen.values()])
    return next === 'note' && meeting.mayBootstrap === false ? 'ask' : next
  }
  network.onIncomingPeer = ({ brokerId, standing }) => {
    if (seen.has(brokerId)) seen.set(brokerId, standing)
    if (step() !== 'ask') news.notify()
  }
  try {
    for (let round = 0; ; round++) {
      const missing = await pollAll(meeting, seen)
      if (step() === 'ask') {
        if (round % logEveryRounds === 0) {
          log.info('waiting for all voters before bootstrapping the new cluster', { missing })
        }
        await news.wait(Math.min(pauseMs.first + round * pauseMs.more, pauseMs.most), signal)
      }
      const next = step()
      if (next === 'start' || next === 'join') return next
      if (next === 'note') {
        await persistWaiting()
        own = 'waiting'
        network.standing = own
      }
    }
  } finally {
    network.onIncomingPeer = undefined
  }
}

/**
 * Polls every other voter, and resolves with the ids of those that did not respond. A missing
 * response is not an error, because a voter is briefly unreachable while it starts.
 */
async function pollAll(
  { others, network, signal }: BootstrapOptions,
  seen: Map<number, BootstrapState | undefined>,
): Promise<number[]> {
  const missing = await Promise.all(
    others.map(async id => {
      const before = seen.get(id)
      try {
        const standing = await network.fetchBootstrapState(id, signal)
        // While this request was in flight, voter `id` may have polled this broker and reported a
        // newer bootstrap state. Do not overwrite that state with the initial state, `empty`.
        if (seen.get(id) === before || standing !== 'empty') seen.set(id, standing)
        return []
      } catch (error) {
        if (error instanceof NetworkError) return [id]
        throw error
      }
    }),
  )
  signal.throwIfAborted()
  return missing.flat()
}
