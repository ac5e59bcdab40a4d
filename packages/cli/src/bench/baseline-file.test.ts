import { expect, test } from 'vitest'
import { parseBaseline } from './baseline-file.ts'
import { compare } from './comparison.ts'

const figures = { records: 30_000, recordsPerSecond: 1_000, latencyMs: { p50: 1, p99: 5 } }
/** The fields of a result of 0.4.0. */
const released = { settings: { workload: 'produce' }, isInterrupted: false, errors: [], ...figures }
const text = (more: object): string => JSON.stringify({ ...released, ...more })

test('a result of 0.4.0 is one round, of an unknown version and machine', () => {
  const baseline = parseBaseline(text({}), 'produce')
  expect(baseline).toMatchObject({ version: undefined, machine: undefined, rounds: [figures] })
})

test('a result with rounds is compared by them, and not by its totals', () => {
  const rounds = [1, 2, 3].map(recordsPerSecond => ({ ...figures, recordsPerSecond }))
  expect(parseBaseline(text({ rounds }), 'produce').rounds).toEqual(rounds)
})

test.each([
  ['', 'the shell has erased it'],
  ['produce  partitions=12', 'the content must be JSON'],
  [text({}).repeat(2), 'the content must be JSON'],
  ['null', 'the content must be an object'],
  ['{"name":"app"}', 'settings must be an object'],
  [text({ settings: { workload: 'queue' } }), 'must be "produce", like this run\'s, got "queue"'],
  [text({ sweep: {} }), 'a sweep of rates cannot be a baseline'],
  [text({ rounds: 3 }), 'rounds must be a list'],
  [text({ rounds: [] }), 'completed no records'],
  [text({ records: 0 }), 'completed no records'],
  [text({ rounds: [figures, null] }), 'rounds[1] must be an object'],
  [text({ recordsPerSecond: Number.NaN }), 'recordsPerSecond must be a number'],
  [text({ recordsPerSecond: '1000' }), 'recordsPerSecond must be a number'],
  [text({}).replace(':1000', ':1e999'), 'recordsPerSecond must be a number'],
  [text({ latencyMs: { p50: 1, p99: -1 } }), 'latencyMs.p99 must be a number'],
])('a malformed baseline is rejected with its cause (%#)', (content, message) => {
  expect(() => parseBaseline(content, 'produce')).toThrow(message)
})

test('the speed at which each round read its backlog is kept', () => {
  const rounds = [{ ...figures, backlog: { recordsPerSecond: 30 } }]
  expect(parseBaseline(text({ rounds })).rounds).toEqual(rounds)
})

test('a saved result of another workload is not called this run', () => {
  expect(() => parseBaseline(text({}), 'queue', 'the result')).toThrow("like the result's")
})

test('the speed of a replay is compared only if both results have one', () => {
  const saved = (recordsPerSecond?: unknown) => {
    const replay = recordsPerSecond && { recordsPerSecond }
    const settings = { workload: 'produce', replay: replay && 'old' }
    const rounds = new Array(5).fill({ records: 100, recordsPerSecond: 10, replay })
    return parseBaseline(JSON.stringify({ settings, isInterrupted: false, rounds }))
  }
  expect(compare(saved(50), saved(100), 10).metrics).toMatchObject([
    { verdict: 'none' },
    { name: 'replay.recordsPerSecond', verdict: 'slower' },
  ])
  const { verdict, warnings } = compare(saved(50), saved(), 10)
  expect([verdict, warnings[0]]).toEqual(['none', expect.stringContaining('replay was not set')])
  expect(() => saved('fast')).toThrow('rounds[0].replay.recordsPerSecond must be a number')
})
