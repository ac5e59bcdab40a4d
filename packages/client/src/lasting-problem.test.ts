// When a failure that is retried reaches the log, and where that log goes by default.

import { type Clock, silentLogger } from '@klamm/base/env'
import { expect, test, vi } from 'vitest'
import { loggerOf } from './default-env.ts'
import { LastingProblem } from './lasting-problem.ts'

/** Calls `step` for each second, and returns the seconds at which a line was logged. */
function loggedAt(step: (problem: LastingProblem, second: number) => void): number[] {
  let second = 0
  const logged: number[] = []
  const clock = { monotonicMs: () => second * 1_000 } as Clock
  const log = { ...silentLogger, warn: () => void logged.push(second) }
  const problem = new LastingProblem({ clock, log }, 'work')
  for (; second < 700; second++) step(problem, second)
  return logged
}

test('a part that fails is logged after 10 s, every 5 minutes and at its end', () => {
  const logged = loggedAt((problem, second) => {
    problem.answered(second < 650 ? 'NOT_ENOUGH_REPLICAS' : 'NONE', 't-0')
    problem.succeeded('t-1')
  })
  expect(logged).toEqual([10, 310, 610, 650])
})

test('short failures, and failures that are far apart, are not logged', () => {
  expect(loggedAt((each, at) => each.answered(at % 9 ? 'NOT_COORDINATOR' : 'NONE'))).toEqual([])
  expect(loggedAt((each, at) => at % 20 === 0 && each.failed('NOT_COORDINATOR'))).toEqual([])
})

test('a client without a logger warns on standard error, unless it is silent', () => {
  using write = vi.spyOn(console, 'error').mockImplementation(() => {})
  loggerOf({ brokers: 'unused', logger: 'silent' }).warn('unheard')
  loggerOf({ brokers: 'unused' }).warn('heard')
  expect(write.mock.calls).toEqual([['%s', expect.stringContaining('"heard"')]])
})
