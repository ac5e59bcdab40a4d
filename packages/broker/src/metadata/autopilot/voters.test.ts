import { expect, test } from 'vitest'
import type { Member } from './members.ts'
import { type QuorumView, VoterChanges } from './voters.ts'

const voters = [1, 2, 3].map(nodeId => ({ nodeId, directoryId: `disk-${nodeId}` }))
const member = (id: number, intent: Member['intent']) =>
  [id, { id, intent, isActive: true, hasEnded: false } as Member] as const
const members = new Map([member(1, 'stay'), member(2, 'leave'), member(3, 'stay')])

/** Broker 1 leads, and entry 50 says that broker 2 leaves. */
function quorum(lastContactMs: number, matchIndexOfThird: number): QuorumView {
  const followers = voters.slice(1).map(id => {
    const matchIndex = id.nodeId === 3 ? matchIndexOfThird : 50
    return { id, isVoter: true, state: 'replicate', matchIndex, lastContactMs }
  })
  const indexes = { configurationIndex: 10, commitIndex: 50, lastIndex: 50 }
  return {
    id: voters[0],
    configuration: { voters },
    followers,
    ...indexes,
  } as unknown as QuorumView
}

test('a message that was already on its way does not prove that a voter is alive', () => {
  const changes = new VoterChanges()
  const step = (nowMs: number, view: QuorumView) => changes.next(members, [1], view, nowMs).change
  expect(step(5_000, quorum(4_990, 49))).toBeUndefined()
  expect(step(5_100, quorum(5_090, 49))).toBeUndefined()
  expect(step(5_120, quorum(5_110, 50))).toEqual({ kind: 'removeVoter', voter: voters[1] })
})
