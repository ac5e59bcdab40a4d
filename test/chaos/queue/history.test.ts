import { expect, test } from 'vitest'
import { type JobKind, violations } from './history.ts'

test.each<[JobKind, string, boolean, string?]>([
  ['flaky', 'release 10, accept 11, accept 12, confirmed 13', false],
  ['failing', 'release 10', true],
  ['failing', 'release 10', false, 'was lost'],
  ['plain', 'accept 9', false, 'ran before it was due'],
  ['plain', 'accept 10, confirmed 11, accept 12', false, 'ran after its completion was confirmed'],
  ['flaky', 'release 10', true, 'was dead-lettered after 1 of 5 attempts'],
])('checks a %s job due at time 10 (events: %s; dead: %s)', (kind, lines, isDead, problem) => {
  const events = lines.split(', ').map(line => {
    const [event = '', time] = line.split(' ')
    return { worker: 'w', event, n: 0, timeMs: Number(time) }
  })
  const dead = new Set(isDead ? [0] : [])
  const found = violations({ added: [{ n: 0, kind, runAtMs: 10 }], events, dead, attempts: 5 })
  expect(found).toEqual(problem === undefined ? [] : [`job 0 (${kind}) ${problem}`])
})
