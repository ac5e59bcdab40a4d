import { expect, test } from 'vitest'
import type { FaultEvent } from './fault-schedule.ts'
import { backlogAdvice } from './summary.ts'

const pause: FaultEvent = { kind: 'pause', brokerIds: [1], seconds: 0 }

test.each([
  [5, [pause], 'deleted 5 of its records'],
  [0, [pause], '"pause broker 1" lasted until the end'],
  [0, [{ ...pause, healedSeconds: 1 }], 'shorten the --fault'],
  [0, [], 'raise --duration, or lower --rate'],
])('the advice for an undrained backlog fits its cause (%#)', (deleted, faults, advice) => {
  expect(backlogAdvice(deleted, faults)).toContain(advice)
})
