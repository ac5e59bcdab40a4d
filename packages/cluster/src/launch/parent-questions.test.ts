import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { blockedParentMs, ParentQuestions } from './parent-questions.ts'

test('a blocked parent delays only the first optional question, and still gets them all', async () => {
  const clock = new TestClock()
  const posted: unknown[] = []
  const questions = new ParentQuestions(message => posted.push(message), clock)
  const hit = { kind: 'hit', ruleId: 1 } as const
  const [required, optional] = [questions.ask(hit), questions.ask(hit, true)]
  clock.advance(blockedParentMs)
  expect([await optional, await questions.ask(hit, true)]).toEqual([true, true])
  expect(posted).toHaveLength(3)
  questions.answered(1, false)
  const later = questions.ask(hit, true)
  for (const ticket of [2, 3, 4]) questions.answered(ticket, false)
  expect([await required, await later]).toEqual([false, false])
})
