// Tests the quorum changes that AddRaftVoter and RemoveRaftVoter request, and their errors.

import { TestClock } from '@klamm/base/testing'
import { errorCodes, KafkaError } from '@klamm/protocol'
import type { ConfigChange } from '@klamm/raft'
import { expect, test } from 'vitest'
import { addRaftVoter } from './add-raft-voter.ts'
import { removeRaftVoter } from './remove-raft-voter.ts'
import { ask, versionsOf } from './testing/ask.ts'

const directoryId = 'ZGlyZWN0b3J5LW9mLTEtMA'

function services(refusal?: KafkaError) {
  const changes: ConfigChange[] = []
  const clock = new TestClock()
  const changeVoters = async (change: ConfigChange): Promise<void> => {
    changes.push(change)
    if (refusal !== undefined) throw refusal
  }
  return { changes, clock, clusterId: 'ours', changeVoters }
}

const four = { voterId: 4, voterDirectoryId: directoryId }
const voter = { nodeId: 4, directoryId }

for (const apiVersion of versionsOf(addRaftVoter)) {
  test(`version ${apiVersion} of AddRaftVoter makes a replica a voter`, async () => {
    const needs = services()
    const request = { ...four, clusterId: 'ours', timeoutMs: 1_000 }
    const answer = await ask(addRaftVoter, needs, { apiVersion }, request)
    expect(answer.errorCode).toBe(errorCodes.NONE)
    expect(needs.changes).toEqual([{ kind: 'addVoter', voter }])
    expect(needs.clock.pendingTimers).toBe(0)
  })
}

test('RemoveRaftVoter removes a voter, but rejects a request with another cluster id', async () => {
  const needs = services()
  const remove = async (clusterId: string | null) => {
    const answer = await ask(removeRaftVoter, needs, { apiVersion: 0 }, { ...four, clusterId })
    return answer.errorCode
  }
  expect(await remove(null)).toBe(errorCodes.NONE)
  expect(needs.changes).toEqual([{ kind: 'removeVoter', voter }])
  expect(await remove('theirs')).toBe(errorCodes.INCONSISTENT_CLUSTER_ID)
  expect(needs.changes).toHaveLength(1)
})

test.each(['VOTER_NOT_FOUND', 'NOT_CONTROLLER'] as const)(
  'returns the quorum’s error %s',
  async name => {
    const needs = services(new KafkaError(name, 'so it is'))
    const answer = await ask(removeRaftVoter, needs, { apiVersion: 0 }, four)
    expect(answer.errorCode).toBe(errorCodes[name])
  },
)
