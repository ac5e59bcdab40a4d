// When a node starts an election without waiting for a full election timeout.

import { seededRandom } from '@klamm/base'
import { TestClock } from '@klamm/base/testing'
import type { Role } from '@klamm/raft'
import { expect, test } from 'vitest'
import { Campaigns } from './campaigns.ts'

function campaigning() {
  const clock = new TestClock()
  const status = {
    role: 'follower' as Role,
    term: 4,
    leader: undefined as { nodeId: number; directoryId: string } | undefined,
  }
  const atMs: number[] = []
  const campaigns = new Campaigns({
    clock,
    random: seededRandom(1),
    status: () => status,
    campaign: () => atMs.push(clock.monotonicMs()),
  })
  return { clock, status, atMs, campaigns }
}

test('campaigns repeatedly until there is a leader', () => {
  const { clock, status, atMs, campaigns } = campaigning()
  campaigns.begin(50)
  clock.advance(1_000)
  expect(atMs[0]).toBe(50)
  expect(atMs.length).toBeGreaterThanOrEqual(5)
  for (const [i, ms] of atMs.slice(1).entries()) {
    const pauseMs = ms - (atMs[i] ?? 0)
    expect(pauseMs >= 100 && pauseMs <= 200).toBe(true)
  }
  status.leader = { nodeId: 2, directoryId: 'd' }
  atMs.length = 0
  clock.advance(1_000)
  expect(atMs).toEqual([])
  expect(clock.pendingTimers).toBe(0)
})

test('skips one campaign when an election in a new term is in progress', () => {
  const { clock, status, atMs, campaigns } = campaigning()
  campaigns.begin(50)
  status.term = 5
  clock.advance(50)
  expect(atMs).toEqual([])
  clock.advance(200)
  expect(atMs).toHaveLength(1)
})

test('a candidate keeps waiting for its votes instead of campaigning again', () => {
  const { clock, status, atMs, campaigns } = campaigning()
  campaigns.begin(50)
  status.role = 'candidate'
  clock.advance(900)
  expect(atMs).toEqual([])
  status.role = 'follower'
  clock.advance(200)
  expect(atMs).not.toEqual([])
})

test('a node that cannot read its state does not campaign', () => {
  const { clock, status, atMs, campaigns } = campaigning()
  status.role = 'unreadable'
  campaigns.begin(50)
  clock.advance(50)
  expect([atMs.length, clock.pendingTimers]).toEqual([0, 0])
})

test('begin() replaces the previous schedule, and disposing cancels it', () => {
  const { clock, atMs, campaigns } = campaigning()
  campaigns.begin(50)
  campaigns.begin(80)
  clock.advance(90)
  expect(atMs).toEqual([80])
  campaigns[Symbol.dispose]()
  expect(clock.pendingTimers).toBe(0)
})
