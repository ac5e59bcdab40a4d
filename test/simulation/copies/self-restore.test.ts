import { expect, test } from 'vitest'
import { disasters, simulateSelfRestore } from './self-restore.ts'

test.each(disasters)('empty instances restore a cluster only when it has ended: %s', async kind => {
  const { failure, restores } = await simulateSelfRestore(1, kind)
  expect(failure).toBeUndefined()
  // Instances without `join` are refused, and the old cluster starts again.
  expect(restores > 0).toBe(kind !== 'alone')
})

test.each([2, 3])(
  'a restore starts again if its instance is replaced, with seed %i',
  async seed => {
    expect((await simulateSelfRestore(seed, 'interrupted')).failure).toBeUndefined()
  },
)
