// Which change to the voter set comes next, and when the leader proposes it.

import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import type { ConfigChange, FollowerStatus, Status, VoterId } from '@klamm/raft'
import { expect, test } from 'vitest'
import { nextChange, VoterManager } from './voter-manager.ts'

const nowMs = 100_000

/** Registered brokers in zones a, b, c, a, b, and so on. Those listed in `fenced` are fenced. */
function registered(count: number, fenced: readonly number[] = []) {
  return new Map(
    Array.from({ length: count }, (_, i) => {
      return [i + 1, { zone: 'abc'[i % 3], fenced: fenced.includes(i + 1) }]
    }),
  )
}

function voter(nodeId: number, directoryId = 'old'): VoterId {
  return { nodeId, directoryId }
}

function follower(id: VoterId, changes: Partial<FollowerStatus> = {}): FollowerStatus {
  return {
    id,
    isVoter: false,
    state: 'replicate',
    matchIndex: 950,
    nextIndex: 951,
    inflightAppends: 0,
    inflightBytes: 0,
    lastContactMs: nowMs - 100,
    ...changes,
  }
}

/** Node 1 is the leader of voters 1 to 3. Node 3 has returned with a new directory id. */
function leading(changes: { voters?: VoterId[]; old?: object; back?: object } = {}) {
  const { voters = [voter(1), voter(2), voter(3)], old = {}, back = {} } = changes
  const followers = [
    follower(voter(2), { isVoter: true }),
    follower(voter(3), { isVoter: true, lastContactMs: nowMs - 5_000, ...old }),
    follower(voter(3, 'new'), back),
  ]
  return status(voters, followers)
}

function status(voters: readonly VoterId[], followers: readonly FollowerStatus[]) {
  return {
    id: voter(1),
    role: 'leader',
    configuration: { voters },
    followers,
    lastIndex: 1_000,
  } as const satisfies Partial<Status>
}

test('removes the voter with the old directory id, then adds the one with the new id', () => {
  const change = nextChange(leading(), registered(3), nowMs)
  expect(change).toEqual({ kind: 'removeVoter', voter: voter(3) })
  const without = leading({ voters: [voter(1), voter(2)] })
  const added = { kind: 'addVoter', voter: voter(3, 'new') }
  expect(nextChange(without, registered(3), nowMs)).toEqual(added)
  const done = leading({
    voters: [voter(1), voter(2), voter(3, 'new')],
    back: { isVoter: true },
  })
  expect(nextChange(done, registered(3), nowMs)).toBeUndefined()
})

test('also removes the old voter if it has had no contact with the leader in this term', () => {
  const never = leading({ old: { lastContactMs: undefined } })
  expect(nextChange(never, registered(3), nowMs)?.kind).toBe('removeVoter')
})

test.each([
  ['the old replica still responds', { old: { lastContactMs: nowMs - 100 } }],
  ['the new replica does not respond', { back: { lastContactMs: nowMs - 5_000 } }],
  ['the new replica lags', { back: { matchIndex: 100 } }],
  ['the leader is still probing the log of the new replica', { back: { state: 'probe' } }],
] as const)('does not replace a voter while %s', (_what, changes) => {
  expect(nextChange(leading(changes), registered(3), nowMs)).toBeUndefined()
})

test('a voter that is down stays a voter, and no other node replaces it', () => {
  const voters = [voter(1), voter(2), voter(3)]
  const away = [follower(voter(2), { isVoter: true, lastContactMs: undefined }), follower(voter(4))]
  expect(nextChange(status(voters, away), registered(4, [2]), nowMs)).toBeUndefined()
})

test('adds voters as the cluster grows, from the zones with the fewest voters', () => {
  const more = [4, 5, 6].map(id => follower(voter(id)))
  const three = [voter(1), voter(2), voter(3)]
  expect(nextChange(status(three, more), registered(4), nowMs)).toBeUndefined()
  const grown = nextChange(status(three, more), registered(6), nowMs)
  expect(grown).toEqual({ kind: 'addVoter', voter: voter(4) })
  const four = [...three, voter(4)]
  const next = nextChange(status(four, more.slice(1)), registered(6), nowMs)
  expect(next).toEqual({ kind: 'addVoter', voter: voter(5) })
  const withoutC = [voter(1), voter(2), voter(4), voter(5)]
  const third = nextChange(status(withoutC, [follower(voter(6))]), registered(6), nowMs)
  expect(third).toEqual({ kind: 'addVoter', voter: voter(6) })
})

test('does not add a fenced or unregistered broker as a voter', () => {
  const two = [voter(1), voter(2)]
  const three = [follower(voter(3))]
  expect(nextChange(status(two, three), registered(3, [3]), nowMs)).toBeUndefined()
  const others = new Map([...registered(2), [7, { zone: 'a', fenced: false }]])
  expect(nextChange(status(two, three), others, nowMs)).toBeUndefined()
})

test('only the leader changes the voter set', () => {
  const following = { ...leading(), role: 'follower' } as const
  expect(nextChange(following, registered(3), nowMs)).toBeUndefined()
})

test('checks the voter set periodically, but only while it is the leader', () => {
  const clock = new TestClock()
  const asked: ConfigChange[] = []
  const keeper = new VoterManager({
    clock,
    log: silentLogger,
    brokers: () => registered(3),
    status: () => leading({ old: { lastContactMs: undefined }, back: { lastContactMs: 0 } }),
    change(change) {
      asked.push(change)
      return { ok: false, reason: 'changePending', leader: voter(1) }
    },
  })
  keeper.roleChanged('follower')
  expect(clock.pendingTimers).toBe(0)
  keeper.roleChanged('leader')
  clock.advance(500)
  clock.advance(500)
  expect(asked).toHaveLength(2)
  keeper.roleChanged('follower')
  expect(clock.pendingTimers).toBe(0)
})
