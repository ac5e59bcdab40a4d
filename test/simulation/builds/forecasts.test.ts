import { seeds } from '@klamm/base/testing'
import { defineQueue } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { checkDeploy } from '../../../packages/testing/src/check-deploy/check-deploy.ts'
import { Site } from '../definitions/site.ts'
import { startingAtLevel } from '../jobs/first-level.ts'
import { simulateForecasts } from './forecasts.ts'

test.each(seeds(2))('checkDeploy names the work that a build then stops (seed %i)', async seed => {
  expect((await simulateForecasts(seed)).fine).toBeGreaterThan(0)
})

test.each([
  [5, /^Error.*unchecked: .*klamm.version 6/s],
  [6, /^Error.*held: .*needs klamm.version 7, and the cluster has 6/s],
  [7, /^mail {2}note: .*needs klamm.version 8, and the cluster has 7/],
] as const)('checkDeploy names what a cluster at level %i lacks', async (level, expected) => {
  using _ = startingAtLevel(level)
  const site = new Site()
  await site.run(async () => {
    const { kafka } = await site.start()
    await (await kafka.queue('mail')).add('a', 1)
    const queue = defineQueue('mail', { jobs: { a: {} } })
    const check = checkDeploy([[queue, () => {}]], { against: kafka })
    expect(await check.then(({ text }) => text, String)).toMatch(expected)
  })
})
