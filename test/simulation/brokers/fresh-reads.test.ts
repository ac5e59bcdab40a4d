import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { runFreshReads, startSlowFollower } from './fresh-reads.ts'

test.each(seeds(3))('a broker with a slow disk lists a new topic at once (seed %d)', async seed => {
  await expect(runFreshReads(seed)).resolves.toBeUndefined()
})

test('a broker that applies nothing delays one answer, and waits again once it recovers', async () => {
  const follower = await startSlowFollower(1)
  await follower.create('first', 2_000)
  const [delayed, next] = [await follower.list(), await follower.list()]
  expect([delayed.topics, next.topics]).toEqual([[], []])
  expect(delayed.tookMs).toBeGreaterThanOrEqual(400)
  expect(delayed.tookMs).toBeLessThan(450)
  expect(next.tookMs).toBeLessThan(50)
  await follower.sleep(2_000)
  await follower.create('second', 100)
  expect((await follower.list()).topics.toSorted()).toEqual(['first', 'second'])
})
