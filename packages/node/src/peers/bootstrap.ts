// Decides whether an empty data directory means a new cluster or a lost disk. A voter that lost its
// Raft state must not vote under its old identity (RAFT-16). Each voter goes through three states:
// - `empty`, until it has seen all other voters as `empty` or `waiting`.
// - `waiting`, until it has seen all others as `waiting` or `started`. This state is on disk.
// - `started`, in which it runs Raft.
// No voter starts until all voters have stored `waiting`. So an `empty` voter that sees a `started`
// voter must have lost its disk. It joins as a new replica, and votes again once it has caught up.

import { addressText, type Clock, type Logger, NetworkError, Notifier } from '@klamm/base/env'
import type { BootstrapState } from './handshake.ts'
import type { PeerHosts } from './peer-hosts.ts'

/**
 * The pause between polling rounds, in ms: its initial value, its increase per round, and its
 * maximum.
 */
const pauseMs = { first: 50, more: 5, most: 300 }
/**
 * A broker that `voters` does not list may have the cluster's only copy. The voters cannot ask it,
 * so it calls them, and each stays `empty` for 1.5 s to get that call (JOIN-7). A voter counts
 * steps, so that a pause of its own process does not use that time up.
 */
export const listening = { steps: 6, stepMs: 250 }
/** The number of polling rounds between log lines that list the voters that have not responded. */
const logEveryRounds = 30

/**
 * What a bootstrapping voter does next:
 * - `ask`: poll the other voters again.
 * - `note`: write to disk that this voter is in the state `waiting`.
 * - `start`: start as one of the initial voters of a new cluster.
 * - `join`: join an existing cluster as a new replica.
 */
export type Step = 'ask' | 'note' | 'start' | 'join'

/**
 * Decides the next bootstrap step. `others` holds the last state that each other voter reported, or
 * undefined if that voter has not responded.
 *
 * The states in `others` may be outdated, but that is safe even if this voter has lost its disk.
 * This voter keeps the states only in memory, so it received all of them after the loss. A peer
 * that reported `empty` or `waiting` therefore had not started Raft before the loss. So that peer
 * cannot hold a vote or an acknowledgement that this voter has forgotten.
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
  /**
   * The connections to the other voters. The network must already be listening, because the other
   * voters connect to this voter to ask for its `BootstrapState`.
   */
  readonly network: Pick<PeerHosts, 'standing' | 'onIncomingPeer' | 'fetchBootstrapState'>
  /** Whether a broker has told of a recovery. The cluster then exists, whatever the voters say. */
  readonly isRecovered?: () => boolean
  /** Saves this voter's `BootstrapState` on disk as 'waiting'. */
  readonly persistWaiting: () => Promise<void>
  readonly clock: Pick<Clock, 'setTimer'>
  readonly log: Logger
  readonly signal: AbortSignal
}

/**
 * Polls the other voters until this voter knows whether the cluster is new. Resolves with 'start'
 * if this voter is to be an initial voter of a new cluster, and with 'join' if it must join as a
 * new replica. Rejects with `signal.reason` if the signal aborts.
 *
 * Each poll also reports this voter's own state, so both sides learn from one request.
 */
export async function bootstrapWithVoters(
  first: Exclude<BootstrapState, 'started'>,
  meeting: BootstrapOptions,
): Promise<'start' | 'join'> {
  const { others, network, persistWaiting, clock, log, signal } = meeting
  const seen = new Map<number, BootstrapState | undefined>(others.map(id => [id, undefined]))
  const news = new Notifier(clock)
  let own = first
  let stepsLeft = listening.steps
  let objection: string | undefined
  let hasWarned = false
  const step = (): Step => {
    if (own === 'empty' && meeting.isRecovered?.()) return 'join'
    const next = nextStep(own, [...seen.values()])
    const mustWait = stepsLeft > 0 || objection !== undefined || meeting.mayBootstrap === false
    return next === 'note' && mustWait ? 'ask' : next
  }
  network.onIncomingPeer = ({ brokerId, standing, address, hasRecords }) => {
    if (seen.has(brokerId)) seen.set(brokerId, standing)
    else if (hasRecords) objection = objectionText(brokerId, addressText(address))
    if (step() !== 'ask') news.notify()
  }
  const onStep = (): void => {
    if (--stepsLeft > 0) timer = clock.setTimer(listening.stepMs, onStep)
    else news.notify()
  }
  let timer = clock.setTimer(listening.stepMs, onStep)
  try {
    for (let round = 0; ; round++) {
      const missing = await pollAll(meeting, seen)
      if (step() === 'ask') {
        if (objection && !hasWarned && nextStep(own, [...seen.values()]) === 'note') {
          log.warn(objection)
          hasWarned = true
        }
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
    timer.cancel()
    network.onIncomingPeer = undefined
  }
}

function objectionText(brokerId: number, address: string): string {
  return (
    `no new cluster is formed, because broker ${brokerId} at ${address} has the data of the ` +
    'existing one: start a voter that has its disk, or if all are lost, run ' +
    `"klamm recover -b ${address}". To start afresh, stop that broker, and restart the voters`
  )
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
        // Voter `id` also reports its state when it connects to this broker. If that changed `seen`
        // during the `await`, this response may be the older of the two reports. So do not set the
        // voter's state back to `empty`.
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
