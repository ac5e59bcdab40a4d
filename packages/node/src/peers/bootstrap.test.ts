// Explores every order in which the voters of a new cluster can query each other or lose a disk.

import { NetworkError, silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type BootstrapOptions, bootstrapWithVoters, listening, nextStep } from './bootstrap.ts'
import type { BootstrapState, Greeting } from './handshake.ts'

interface Voter {
  readonly standing: BootstrapState
  /** The latest response from each other voter, by index. It stays in use until the next query. */
  readonly heard: readonly (BootstrapState | undefined)[]
  readonly outcome: 'start' | 'join' | undefined
  /** Whether the voter lost its disk after others could have relied on its Raft promises. */
  readonly hasForgotten: boolean
}

const fresh: Voter = { standing: 'empty', heard: [], outcome: undefined, hasForgotten: false }

/** Explores every event sequence from three new voters; calls `visit` once for each state. */
function explore(visit: (voters: readonly Voter[]) => void, maxLosses: number): void {
  const seen = new Set<string>()
  const queue: { voters: readonly Voter[]; losses: number }[] = [
    { voters: [fresh, fresh, fresh], losses: 0 },
  ]
  for (let state = queue.pop(); state !== undefined; state = queue.pop()) {
    const key = JSON.stringify(state)
    if (seen.has(key)) continue
    seen.add(key)
    const { voters, losses } = state
    visit(voters)
    voters.forEach((voter, i) => {
      const put = (next: Voter, lost = 0): void => {
        queue.push({ voters: voters.with(i, next), losses: losses + lost })
      }
      if (losses < maxLosses && voter.standing !== 'empty') {
        // A waiting voter has promised nothing yet, and a single started voter cannot commit.
        const started = voters.filter(({ standing }) => standing === 'started')
        const hasForgotten = started.length > 1 && started.includes(voter)
        put({ ...fresh, hasForgotten }, 1)
      }
      if (voter.outcome !== undefined || voter.standing === 'started') return
      voters.forEach((other, j) => {
        if (i !== j) put({ ...voter, heard: withAt(voter.heard, j, other.standing) })
      })
      const step = nextStep(
        voter.standing,
        [0, 1, 2].filter(j => j !== i).map(j => voter.heard[j]),
      )
      if (step === 'note') {
        // The voter retains the responses it has received, unless it crashes at this point.
        for (const heard of [voter.heard, []]) put({ ...voter, standing: 'waiting', heard })
      }
      if (step === 'start' || step === 'join') {
        put({ ...voter, standing: 'started', heard: [], outcome: step })
      }
    })
  }
  expect(seen.size).toBeGreaterThan(500)
}

function withAt<T>(list: readonly T[], index: number, value: T): readonly T[] {
  return Array.from({ length: 3 }, (_, i) => (i === index ? value : list[i])) as T[]
}

test('all voters of a new cluster start as initial voters, in any order of queries', () => {
  let haveAllStarted = false
  explore(voters => {
    for (const { outcome } of voters) expect(outcome).not.toBe('join')
    if (voters.every(({ outcome }) => outcome === 'start')) haveAllStarted = true
  }, 0)
  expect(haveAllStarted).toBe(true)
})

test('a voter that loses its disk after others started never reuses its old identity', () => {
  let hasJoined = false
  explore(voters => {
    for (const { hasForgotten, outcome } of voters) {
      if (!hasForgotten) continue
      expect(outcome).not.toBe('start')
      if (outcome === 'join') hasJoined = true
    }
  }, 1)
  expect(hasJoined).toBe(true)
})

test.each([
  ['empty', ['empty', undefined], 'ask'],
  ['empty', ['empty', 'waiting'], 'note'],
  ['empty', [undefined, 'started'], 'join'],
  ['waiting', ['waiting', 'empty'], 'ask'],
  ['waiting', ['waiting', 'started'], 'start'],
  ['empty', [], 'note'],
  ['waiting', [], 'start'],
] as const)(
  'in state %s, with the other voters in %j, the next step is %s',
  (own, others, step) => {
    expect(nextStep(own, others)).toBe(step)
  },
)

test.each([
  [1_400, 'join'],
  [1_600, 'start'],
])('a voter that hears of a recovery after %i ms decides to %s', async (afterMs, expected) => {
  const clock = new TestClock()
  const startMs = clock.monotonicMs()
  const end = bootstrapWithVoters('empty', {
    others: [2],
    network: {
      standing: 'empty',
      onIncomingPeer: undefined,
      fetchBootstrapState: async () => 'waiting',
    },
    isRecovered: () => clock.monotonicMs() - startMs >= afterMs,
    persistWaiting: async () => {},
    clock,
    log: silentLogger,
    signal: new AbortController().signal,
  })
  for (let ms = 0; ms < 2_000; ms += 10) {
    clock.advance(10)
    await new Promise(resolve => setImmediate(resolve))
  }
  expect(await end).toBe(expected)
})

test('voters bootstrap without a retry delay, even though finished ones stop listening', async () => {
  const networks = new Map<number, BootstrapOptions['network']>()
  const meet = async (brokerId: number): Promise<string> => {
    const network: BootstrapOptions['network'] = {
      standing: 'empty',
      onIncomingPeer: undefined,
      async fetchBootstrapState(id) {
        const other = networks.get(id)
        if (other === undefined) throw new NetworkError('refused', 'nobody listens')
        other.onIncomingPeer?.({ brokerId, standing: network.standing } as Greeting)
        return other.standing
      },
    }
    networks.set(brokerId, network)
    const end = await bootstrapWithVoters('empty', {
      others: [1, 2, 3].filter(id => id !== brokerId),
      network,
      persistWaiting: () => new Promise(resolve => setImmediate(resolve)),
      // No other timer fires, so the test hangs if a voter has to wait for one.
      clock: {
        setTimer(ms, fire) {
          if (ms === listening.stepMs) setImmediate(fire)
          return { cancel() {} }
        },
      },
      log: silentLogger,
      signal: new AbortController().signal,
    })
    networks.delete(brokerId)
    return end
  }
  expect(await Promise.all([1, 2, 3].map(meet))).toEqual(['start', 'start', 'start'])
})
