import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { ReadableLog } from '../../partition/core/readable-log.ts'
import { type Isolation, ReadPlan, type ReadRequest } from './read-plan.ts'

const log: ReadableLog = {
  isLeader: true,
  leaderEpoch: 4,
  logStartOffset: 10,
  lastStableOffset: 20,
  highWatermark: 30,
  logEndOffset: 40,
}

const request: ReadRequest = { fetchOffset: 10, partitionMaxBytes: 100, currentLeaderEpoch: -1 }

function plan(isolation: Isolation = 'readUncommitted', minBytes = 1, maxBytes = 250) {
  return new ReadPlan({ minBytes, maxBytes, isolation })
}

test.each([
  ['readCommitted', 20],
  ['readUncommitted', 30],
  ['replica', 40],
] as const)('%s reads up to %i', (isolation, endOffset) => {
  expect(plan(isolation).next(request, log)).toMatchObject({ kind: 'read', endOffset })
  const atEnd = { ...request, fetchOffset: endOffset }
  expect(plan(isolation).next(atEnd, log)).toEqual({ kind: 'nothing' })
})

test('the first batch is returned regardless of size, later ones only within the limits', () => {
  const machine = plan()
  const step = { kind: 'read', fromOffset: 10, endOffset: 30, maxBytes: 100, atLeastOne: true }
  expect(machine.next(request, log)).toEqual(step)
  machine.read(0)
  // The previous partition returned no bytes, so `atLeastOne` still applies.
  expect(machine.next(request, log)).toEqual(step)
  machine.read(200)
  expect(machine.next(request, log)).toEqual({ ...step, maxBytes: 50, atLeastOne: false })
  machine.read(50)
  expect(machine.next(request, log)).toEqual({ kind: 'nothing' })
})

test('a consumer that requests zero bytes still makes progress', () => {
  const step = plan('readUncommitted', 1, 0).next({ ...request, partitionMaxBytes: 0 }, log)
  expect(step).toMatchObject({ maxBytes: 0, atLeastOne: true })
})

test('a response waits for minBytes', () => {
  const machine = plan('readUncommitted', 60)
  machine.next(request, log)
  machine.read(59)
  expect(machine.isSatisfied).toBe(false)
  machine.next(request, log)
  machine.read(1)
  expect(machine.isSatisfied).toBe(true)
})

test('a fetch with an error does not wait', () => {
  const machine = plan()
  machine.next({ ...request, fetchOffset: 41 }, log)
  expect(machine.isSatisfied).toBe(true)
})

test.each([
  ['below the log start offset', { fetchOffset: 9 }, 'OFFSET_OUT_OF_RANGE'],
  ['beyond the log end offset', { fetchOffset: 41 }, 'OFFSET_OUT_OF_RANGE'],
  ['with an old epoch', { currentLeaderEpoch: 3 }, 'FENCED_LEADER_EPOCH'],
  ['with an epoch that is not known yet', { currentLeaderEpoch: 5 }, 'UNKNOWN_LEADER_EPOCH'],
] as const)('a read %s is rejected', (_what, change, error) => {
  expect(plan().next({ ...request, ...change }, log)).toEqual({ kind: 'error', error })
})

test('fetching an uncommitted offset returns no records and no error', () => {
  expect(plan().next({ ...request, fetchOffset: 35 }, log)).toEqual({ kind: 'nothing' })
})

test.each([9, 41])(
  'a follower refers a fetch of out-of-range offset %i to the leader',
  fetchOffset => {
    expect(plan().next({ ...request, fetchOffset }, { ...log, isLeader: false })).toEqual({
      kind: 'askLeader',
    })
  },
)

test('consumers can read from a follower, but followers can read only from the leader', () => {
  const follower = { ...log, isLeader: false }
  expect(plan().next(request, follower).kind).toBe('read')
  expect(plan('replica').next(request, follower)).toEqual({
    kind: 'error',
    error: 'NOT_LEADER_OR_FOLLOWER',
  })
})

seededTest('a response is within its limits, or is one batch', 20, random => {
  const maxBytes = random.below(300)
  const machine = plan('readUncommitted', 1, maxBytes)
  const sizes: number[] = []
  for (let i = 0; i < 10; i++) {
    const partitionMaxBytes = random.below(150)
    const step = machine.next({ ...request, partitionMaxBytes }, log)
    if (step.kind !== 'read') continue
    // All batches have the same size. The reader takes as many as the step allows.
    const batch = 1 + random.below(80)
    const whole = Math.floor(step.maxBytes / batch) * batch
    const size = whole === 0 && step.atLeastOne ? batch : whole
    machine.read(size)
    if (size > 0) sizes.push(size)
    expect(size <= partitionMaxBytes || sizes.length === 1).toBe(true)
  }
  const total = sizes.reduce((sum, size) => sum + size, 0)
  expect(total <= maxBytes || sizes.length === 1).toBe(true)
  expect(sizes.length).toBeGreaterThan(0)
})

test.each([
  ['a limit has stopped the read', true],
  ['the read has reached the end of the log', false],
])('below minBytes, if %s, the response is ready: %s', (_, hasMore) => {
  const machine = plan('readUncommitted', 200)
  machine.next(request, log)
  machine.read(90, hasMore)
  expect(machine.isSatisfied).toBe(hasMore)
})

test('a partition that has more does not make an empty response ready', () => {
  const machine = plan('readUncommitted', 200)
  machine.next(request, log)
  machine.read(0, true)
  expect(machine.isSatisfied).toBe(false)
})

test.each([
  ['has records', 10, true],
  ['is at its end', 30, false],
])('a partition without room that %s makes the response ready: %s', (_, fetchOffset, isReady) => {
  const machine = plan('readUncommitted', 200)
  machine.next(request, log)
  machine.read(90)
  expect(machine.next({ ...request, fetchOffset, partitionMaxBytes: 0 }, log).kind).toBe('nothing')
  expect(machine.isSatisfied).toBe(isReady)
})
