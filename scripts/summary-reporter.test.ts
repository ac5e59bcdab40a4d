import { expect, test } from 'vitest'
import { replayLines, skipLines } from './summary-reporter.ts'

test('each failed seed gets one command, by the name of its test or else by the error', () => {
  const failed = (name: string, message: string) => ({
    name,
    state: 'failed',
    errors: [{ message }],
  })
  const tests = [
    failed('a (seed 7)', 'SEED=1061: lost'),
    failed('b (seed 7)', 'lost'),
    failed('c', 'seed 12: lost'),
    failed('d', 'lost'),
    { name: 'e (seed 8)', state: 'passed' },
  ]
  expect(replayLines('a.test.ts', tests)).toEqual([
    'Replay: SEEDS=7..7 npx vitest run a.test.ts',
    'Replay: SEEDS=12..12 npx vitest run a.test.ts',
  ])
})

test('skipped tests are counted by their reason', () => {
  const skipped = (note?: string) => ({ name: 'a', state: 'skipped', note })
  const tests = [
    skipped('install kcat'),
    skipped(),
    skipped('install kcat'),
    { name: 'b', state: 'passed' },
  ]
  expect(skipLines('a.test.ts', tests)).toEqual([
    'SKIPPED: 2 in a.test.ts: install kcat',
    'SKIPPED: 1 in a.test.ts',
  ])
})
