// Decides whether an empty data directory means a new cluster or a lost disk. A voter that lost its
// Raft state must not vote under its old identity (RAFT-16), so new voters agree in two rounds:
//    empty    until all other voters are seen empty or waiting; `waiting` is then persisted
//    waiting  until all other voters are seen waiting or started; then the broker starts
// A started voter has seen all others waiting, so an empty voter that meets one has lost its data.
// The empty voter joins as a new replica and is a voter again once it has caught up. Any state
// that this process has observed is safe to use: it was observed after the data loss, and a voter
// that had not started by then holds no Raft promises.

import { type Clock, type Logger, NetworkError, Notifier } from '@klamm/base/env'
import type { BootstrapState } from './handshake.ts'
import type { PeerHosts } from './peer-hosts.ts'

/** Pause between polls, in ms: the first one, the increase per round, and the maximum. */
const pauseMs = { first: 50, more: 5, most: 300 }
/** Voters that have not responded are logged once per this many polling rounds. */
const logEveryRounds = 30

/** `ask`: undecided, so poll again. `note`: persist the bootstrap state `waiting`. */
export type Step = 'ask' | 'note' | 'start' | 'join'

/** `others` has the other voters' bootstrap states; undefined for one that has not responded. */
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
  /** False: an empty voter only joins an existing cluster. Default: true. */
  readonly mayBootstrap?: boolean
  /** The network must already be listening. Its handshakes carry this voter's bootstrap state. */
  readonly network: Pick<PeerHosts, 'standing' | 'onCall' | 'ask'>
  /** Persists this voter's bootstrap state as `waiting`. */
  readonly note: () => Promise<void>
  readonly clock: Pick<Clock, 'setTimer'>
  readonly log: Logger
  readonly signal: AbortSignal
}

/**
 * Polls the other voters, and resolves with 'start' (as an initial voter) or 'join' (as a new
 * replica). Each poll also sends this voter's bootstrap state, so no voter has to wait for its next
 * poll once all are up. Rejects with `signal.reason`.
 */
export async function bootstrapWithVoters(
  first: Exclude<BootstrapState, 'started'>,
  meeting: BootstrapOptions,
): Promise<'start' | 'join'> {
  const { others, network, note, clock, log, signal } = meeting
  const seen = new Map<number, BootstrapState | undefined>(others.map(id => [id, undefined]))
  const news = new Notifier(clock)
  let own = first
  const step = (): Step => {
    const next = nextStep(own, [...seen.values()])
    return next === 'note' && meeting.mayBootstrap === false ? 'ask' : next
  }
  network.onCall = ({ brokerId, standing }) => {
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
        await note()
        own = 'waiting'
        network.standing = own
      }
    }
  } finally {
    network.onCall = undefined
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
        const standing = await network.ask(id, signal)
        // While this poll was in flight, the voter may have sent a newer state in a poll of its
        // own. An `empty` response must not overwrite that state.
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
