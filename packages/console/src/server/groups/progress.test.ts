import { expect, test } from 'vitest'
import { type Progress, progressAfter, verdictOf } from './progress.ts'

/** A time in seconds, the members, and each partition's committed offset and end offset. */
type Step = readonly [number, number, ...(readonly [number | undefined, number])[]]

function verdicts(...steps: readonly Step[]): string[] {
  let progress: Progress | undefined
  return steps.map(([seconds, members, ...logs]) => {
    const partitions = logs.map(([offset, end], partition) => {
      const lag = offset === undefined ? { lag: undefined, maxLag: end } : { lag: end - offset }
      return { topic: 't', partition, offset, end, ...lag }
    })
    progress = progressAfter(progress, {
      atMs: seconds * 1000,
      members,
      isShare: false,
      partitions,
    })
    const verdict = verdictOf(progress)
    return typeof verdict === 'string' ? verdict : `${verdict.kind} ${verdict.lag}`
  })
}

test('a group with lag is not called fine until it has moved, nor stuck before 45 s', () => {
  expect(verdicts([0, 1, [5, 9]], [44, 1, [5, 9]], [45, 1, [5, 20]], [50, 1, [6, 20]])).toEqual([
    'watching',
    'watching',
    'stuck 15',
    'ok',
  ])
})

test('one stuck partition is found while the others move', () => {
  expect(
    verdicts([0, 1, [5, 9], [0, 90]], [30, 1, [5, 9], [10, 90]], [60, 1, [5, 9], [20, 90]]),
  ).toEqual(['watching', 'watching', 'stuck 4'])
})

test('time without lag does not count, and progress during a long gap proves nothing', () => {
  expect(verdicts([0, 1, [5, 5]], [40, 1, [5, 6]], [80, 1, [5, 6]], [900, 1, [7, 9]])).toEqual([
    'ok',
    'ok',
    'ok',
    'watching',
  ])
})

test('a group without members is reported at once, unless it commits all the same', () => {
  expect(verdicts([0, 0, [1, 9]], [5, 0, [2, 9]], [50, 0, [2, 9]], [55, 1, [2, 9]])).toEqual([
    'stopped 8',
    'ok',
    'stopped 7',
    'watching',
  ])
})

test('members that never commit are not called stuck', () => {
  expect(verdicts([0, 1, [undefined, 3]], [45, 1, [undefined, 3]])).toEqual([
    'watching',
    'uncommitted 3',
  ])
})

test.each([
  [true, 'watching'],
  [false, { kind: 'stuck' }],
])('a lag that shrinks at one offset is progress only in a share group: %s', (isShare, verdict) => {
  const seen = (atMs: number, lag: number) => {
    const partitions = [{ topic: 't', partition: 0, offset: 0, end: 9, lag }]
    return { atMs, members: 1, isShare, partitions }
  }
  const found = verdictOf(progressAfter(progressAfter(undefined, seen(0, 9)), seen(60_000, 5)))
  expect({ found }).toMatchObject({ found: verdict })
})
