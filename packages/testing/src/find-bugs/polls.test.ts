import { expect, test } from 'vitest'
import { pollsIn, type Sent, suspectsIn } from './polls.ts'

function sent(key: string, atMs: number, more: Partial<Sent> = {}): Sent {
  return { point: key, key, atMs, pauseMs: 900, hasId: false, isAcknowledgement: false, ...more }
}

test('a request to a dependency after a pause and without the id may be a poll', () => {
  const others = [sent('DB A', 0, { hasId: true }), sent('DB B', 0, { pauseMs: 1 })]
  expect(suspectsIn([...others, sent('Kafka OffsetCommit a', 0), sent('DB C', 0)])).toEqual([
    'DB C',
  ])
})

test('a poll comes twice, and has its longest interval', () => {
  const all = [sent('DB A', 0), sent('DB B', 5), sent('DB A', 1_000), sent('DB A', 1_500)]
  expect([...pollsIn(all)]).toEqual([['DB A', 1_000]])
})
