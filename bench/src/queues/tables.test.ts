import { expect, test } from 'vitest'
import { tableOf } from '../comparison.ts'
import { figuresOf, type Row } from './figures.ts'
import { linesOf } from './tables.ts'

const speed: Row = { title: 'jobs/s', better: 'more' }
const p99: Row = { title: 'p99', better: 'less', percentile: 99 }
const upTo = (last: number) => Array.from({ length: last }, (_, i) => last - i)

test('ratios are taken within a round, and the best figure is bold', () => {
  const table = tableOf(
    linesOf([
      ...figuresOf('klamm', 0, [[speed, 400]]),
      ...figuresOf('bullmq', 0, [[speed, 100]]),
      ...figuresOf('bullmq', 1, [[speed, 300]]),
      ...figuresOf('klamm', 1, [[speed, 600]]),
      ...figuresOf('klamm', 0, [[p99, upTo(100)]]),
      ...figuresOf('bullmq', 0, [[p99, [33]]]),
    ]),
  )
  expect(table).toContain('| jobs/s | **500** | 200 (2.0–4.0) |')
  expect(table).toContain('| p99 | 99 | **33** |')
})

test('a percentile is of the values of all rounds, so one slow round shows', () => {
  const rounds = [
    [1, 1],
    [1, 50],
    [1, 1],
  ].flatMap((ms, i) => figuresOf('klamm', i, [[p99, ms]]))
  expect(linesOf(rounds)[0]?.values).toEqual({ klamm: 50 })
})
