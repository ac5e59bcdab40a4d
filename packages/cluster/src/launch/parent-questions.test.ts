import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { InjectedFault } from '../faults/injected-fault.ts'
import type { FromNode } from './control-messages.ts'
import { blockedParentMs, maxUnansweredHits, ParentQuestions } from './parent-questions.ts'

type Asked = Extract<FromNode, { kind: 'faultQuestion' }>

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

test('the messages to a blocked parent are bounded, and it still counts every hit', () => {
  const clock = new TestClock()
  const posted: Asked[] = []
  const questions = new ParentQuestions(message => posted.push(message as Asked), clock)
  const hit = { kind: 'hit', ruleId: 1 } as const
  void questions.ask(hit, true)
  clock.advance(blockedParentMs)
  for (let i = 1; i < 3 * maxUnansweredHits; i++) void questions.ask(hit, true)
  expect(posted).toHaveLength(maxUnansweredHits)
  const owner = { clock, apply: async () => {}, forget() {} }
  const fault = new InjectedFault(1, { kind: 'answer', api: 'Produce', delayMs: 1 }, owner)
  for (const { ticket, question } of posted) questions.answered(ticket, fault.answer(1, question))
  expect(fault.hits).toBe(3 * maxUnansweredHits)
})
