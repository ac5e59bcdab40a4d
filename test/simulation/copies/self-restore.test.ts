import { expect, test } from 'vitest'
import { disasters, simulateSelfRestore } from './self-restore.ts'

test.each(disasters)('empty instances restore a cluster only when it has ended: %s', async kind => {
  const { failure, restores } = await simulateSelfRestore(1, kind)
  expect(failure).toBeUndefined()
  expect(restores).toBeGreaterThan(0)
})

test.each([2, 3])(
  'a restore starts again if its instance is replaced, with seed %i',
  async seed => {
    expect((await simulateSelfRestore(seed, 'interrupted')).failure).toBeUndefined()
  },
)
