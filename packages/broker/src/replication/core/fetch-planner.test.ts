import { InvariantError } from '@klamm/base'
import { expect, test } from 'vitest'
import { FetchPlanner } from './fetch-planner.ts'
import type { FollowedPartition, SessionFetchRequest } from './fetch-session-client.ts'

const followed = (topicId: string) => ({ topicId, partitionIndex: 0, key: topicId })
const [a, b, c] = [followed('a'), followed('b'), followed('c')]
const sessionId = 7

function planner(partitions: readonly FollowedPartition[], maxAdded = 10) {
  const machine = new FetchPlanner({ backoffMs: 50, busyWaitMs: 20, maxAdded })
  for (const partition of partitions) {
    machine.add(partition, 1, 0)
    machine.ready(partition, fetchFrom(0))
  }
  return machine
}

function fetchFrom(fetchOffset: number, currentLeaderEpoch = 1) {
  return { fetchOffset, lastFetchedEpoch: 0, currentLeaderEpoch, logStartOffset: 0 }
}

function request(machine: FetchPlanner, nowMs = 0): SessionFetchRequest {
  const plan = machine.next(nowMs)
  if (plan.kind !== 'send') throw new Error(`the planner waits until ${plan.untilMs}`)
  return plan.request
}

/**
 * Summarizes the next request: each partition with its fetch offset, then each forgotten partition
 * with a minus sign.
 */
function sent(machine: FetchPlanner, nowMs = 0): string[] {
  const { partitions, forgotten } = request(machine, nowMs)
  return [
    ...partitions.map(({ key, fetch }) => `${key}${fetch.fetchOffset}`),
    ...forgotten.map(({ key }) => `-${key}`),
  ]
}

function respond(machine: FetchPlanner, included: readonly FollowedPartition[], nowMs = 0): void {
  machine.completed('NONE', sessionId, nowMs)
  for (const { key } of included) machine.received(key, nowMs)
}

test('only one request is in flight at a time', () => {
  const machine = planner([a])
  expect(sent(machine)).toEqual(['a0'])
  expect(machine.next(0)).toEqual({ kind: 'wait', untilMs: undefined })
  respond(machine, [a])
  machine.ready(a, fetchFrom(5))
  expect(sent(machine)).toEqual(['a5'])
})

test('without partitions there is no request and no timer', () => {
  expect(planner([]).next(0)).toEqual({ kind: 'wait', untilMs: undefined })
})

test('a partition that a response omits stays in the session without being sent again', () => {
  const machine = planner([a, b])
  request(machine)
  respond(machine, [a])
  expect([machine.state(a), machine.state(b)]).toEqual(['busy', 'fetching'])
  machine.ready(a, fetchFrom(0))
  expect(sent(machine)).toEqual([])
  expect(machine.sentCount).toBe(2)
})

test('without a session, the partitions that had data are read last next time', () => {
  const machine = planner([a, b, c], 2)
  request(machine)
  machine.completed('NONE', 0, 0)
  for (const { key } of [a, b]) machine.received(key, 0)
  // Only `a` had data, so it is ready again later than the others.
  machine.ready(b, fetchFrom(0))
  machine.ready(a, fetchFrom(9))
  expect(request(machine)).toMatchObject({ sessionEpoch: 0, partitions: [c, b, a], hasMore: false })
})

test('a large session is built in steps, which never postpone a changed fetch offset', () => {
  const [d, e] = [followed('d'), followed('e')]
  const machine = planner([a, b, c, d, e], 2)
  expect(request(machine)).toMatchObject({ partitions: [a, b], hasMore: true })
  respond(machine, [a])
  machine.ready(a, fetchFrom(3))
  expect(request(machine)).toMatchObject({ partitions: [c, d, a], forgotten: [], hasMore: true })
  respond(machine, [])
  expect(request(machine)).toMatchObject({ partitions: [e], hasMore: false })
})

test('a request waits briefly for a busy partition, and then is sent without it', () => {
  const machine = planner([a, b])
  request(machine)
  respond(machine, [a, b], 10)
  machine.ready(b, fetchFrom(0))
  expect(machine.next(29)).toEqual({ kind: 'wait', untilMs: 30 })
  expect(sent(machine, 30)).toEqual(['-a'])
  expect(machine.wasSent(a)).toBe(false)
  respond(machine, [], 40)
  machine.ready(a, fetchFrom(0))
  expect(sent(machine, 40)).toEqual(['a0'])
})

test('a partition with an error backs off while the others are fetched', () => {
  const machine = planner([a, b])
  request(machine)
  respond(machine, [a])
  machine.delayed(a, 0)
  expect(sent(machine, 10)).toEqual(['-a'])
  respond(machine, [b], 10)
  machine.delayed(b, 10)
  expect(machine.next(20)).toEqual({ kind: 'wait', untilMs: 50 })
  expect(sent(machine, 50)).toEqual(['a0', '-b'])
})

test('the most recent call to delayed() determines when the delay ends', () => {
  const machine = planner([a])
  machine.delayed(a, 0)
  machine.delayed(a, 0, 300)
  machine.ready(a, fetchFrom(2))
  expect(machine.next(50)).toEqual({ kind: 'wait', untilMs: 300 })
  expect(sent(machine, 300)).toEqual(['a2'])
})

test.each<[string, (machine: FetchPlanner) => void]>([
  ['fails', machine => machine.failed(0)],
  ['is rejected', machine => machine.completed('FETCH_SESSION_ID_NOT_FOUND', 0, 0)],
])('when a request %s, all partitions are sent again after the backoff', (_what, end) => {
  const machine = planner([a, b])
  request(machine)
  respond(machine, [])
  expect(sent(machine)).toEqual([])
  end(machine)
  expect(machine.next(49)).toEqual({ kind: 'wait', untilMs: 50 })
  expect(sent(machine, 50)).toEqual(['a0', 'b0'])
})

test('a late result for an earlier leader epoch changes nothing', () => {
  const machine = planner([a])
  request(machine)
  machine.add(a, 2, 0)
  machine.ready(a, fetchFrom(3, 1))
  expect(machine.state(a)).toBe('busy')
  machine.ready(a, fetchFrom(4, 2))
  respond(machine, [a])
  expect(sent(machine)).toEqual(['a4'])
})

test('a removed partition leaves the session, even if its backoff ends later', () => {
  const machine = planner([a, b])
  request(machine)
  respond(machine, [a])
  machine.delayed(a, 0)
  machine.remove(a)
  machine.ready(a, fetchFrom(1))
  expect(sent(machine, 60)).toEqual(['-a'])
  expect(machine.size).toBe(1)
})

test('only a request in flight can complete or fail', () => {
  const machine = planner([a])
  request(machine)
  respond(machine, [])
  expect(() => respond(machine, [])).toThrow(InvariantError)
  expect(() => machine.failed(0)).toThrow(InvariantError)
})
