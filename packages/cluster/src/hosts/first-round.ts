// Whether an empty data directory is a new cluster or a lost disk. A voter that has lost what it
// promised must not vote as the one it was (RAFT-16), so the voters of a new cluster make sure of
// each other first, in two rounds:
//
//   empty    until all other voters are seen empty or waiting; this is noted on disk
//   waiting  until all other voters are seen waiting or started; then the broker starts
//
// Who starts has seen all others waiting. So an empty directory beside a voter that has started was
// not always empty: the broker joins as another replica, and gets its vote back once it has caught
// up. It does not matter when the others were seen, as long as this process saw them: that was
// after any loss, and who had not started by then was promised nothing.

import { Bell, type Clock, type Logger, NetworkError } from '@klamm/base/env'
import type { Standing } from './greeting.ts'
import type { PeerHosts } from './peer-hosts.ts'

/** Without news the others are asked again, in ms; who waits long asks less often. */
const pauseMs = { first: 50, more: 5, most: 300 }
/** How often an operator is told that others are missing, in rounds. */
const tellEvery = 30

/** `ask`: the answers so far decide nothing. `note`: from now on the standing is `waiting`. */
export type Step = 'ask' | 'note' | 'start' | 'join'

/** `others` are the other voters; undefined for who was not heard of. */
export function nextStep(
  own: Exclude<Standing, 'started'>,
  others: readonly (Standing | undefined)[],
): Step {
  if (own === 'empty' && others.includes('started')) return 'join'
  const wanted: readonly (Standing | undefined)[] =
    own === 'empty' ? ['empty', 'waiting'] : ['waiting', 'started']
  if (!others.every(standing => wanted.includes(standing))) return 'ask'
  return own === 'empty' ? 'note' : 'start'
}

export interface Meeting {
  /** The ids of the other voters. */
  readonly others: readonly number[]
  /** It listens, and greets with the standing of this voter. */
  readonly network: Pick<PeerHosts, 'standing' | 'onCall' | 'ask'>
  /** Resolves when the disk says that this voter is waiting. */
  readonly note: () => Promise<void>
  readonly clock: Pick<Clock, 'setTimer'>
  readonly log: Logger
  readonly signal: AbortSignal
}

/**
 * Resolves when it is known as whom this voter starts. To ask is also to tell, so voters that are
 * all there never wait for a pause to end. Rejects with `signal.reason`.
 */
export async function meetVoters(
  first: Exclude<Standing, 'started'>,
  meeting: Meeting,
): Promise<'start' | 'join'> {
  const { others, network, note, clock, log, signal } = meeting
  const seen = new Map<number, Standing | undefined>(others.map(id => [id, undefined]))
  const news = new Bell(clock)
  let own = first
  const step = (): Step => nextStep(own, [...seen.values()])
  network.onCall = ({ brokerId, standing }) => {
    if (seen.has(brokerId)) seen.set(brokerId, standing)
    if (step() !== 'ask') news.ring()
  }
  try {
    for (let round = 0; ; round++) {
      const missing = await askAll(meeting, seen)
      if (step() === 'ask') {
        if (round % tellEvery === 0) {
          log.info('a new cluster begins when all of its voters are there', { missing })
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

/** Resolves with who did not answer. A voter that starts does not for a moment. */
async function askAll(
  { others, network, signal }: Meeting,
  seen: Map<number, Standing | undefined>,
): Promise<number[]> {
  const missing = await Promise.all(
    others.map(async id => {
      const before = seen.get(id)
      try {
        const standing = await network.ask(id, signal)
        // Else it has called meanwhile, perhaps after it answered.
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
