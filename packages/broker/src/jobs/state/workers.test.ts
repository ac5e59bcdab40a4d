import { workerIdOn } from '@klamm/protocol/suspicion'
import { expect, test } from 'vitest'
import { Workers } from './workers.ts'

test.each([
  ['the earlier owner of the broker', 1, 'old', 'new', true],
  ['the same process', 1, 'new', 'new', false],
  ['another instance', 2, 'old', 'new', false],
  ['a process that only shares the broker', 1, undefined, 'new', false],
  ['the owner, if a sharing process calls', 1, 'old', undefined, false],
])('the inherited lease of %s', (_, brokerId, ownerId, callerId, ends) => {
  const workers = new Workers()
  const inherited = workers.open(workerIdOn('a', brokerId, ownerId), '', 30_000)
  const caller = workers.open(workerIdOn('b', 1, callerId), '', 0)
  expect(workers.expirePredecessors(caller, 5)).toBe(ends)
  expect(inherited).toMatchObject({ instance: brokerId, expiresMs: ends ? 5 : 30_000 })
})
