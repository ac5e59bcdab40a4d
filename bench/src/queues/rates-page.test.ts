import { expect, test } from 'vitest'
import { curvesOf } from './rates-page.ts'

test('a curve ends at the limit of most rounds, and not at that of the best or the worst', () => {
  const turns = [2, 5, 3].flatMap((lastRate, round) =>
    Array.from({ length: lastRate }, (_, i) => ({
      ...{ system: 'a', durability: '', round, rate: i + 1, p50Ms: 1, p99Ms: 1 },
      behindMs: i + 1 === lastRate ? 5_000 : 10,
    })),
  )
  expect(curvesOf(turns)[0]?.points.map(each => each.isSustained)).toEqual([true, true, false])
})
