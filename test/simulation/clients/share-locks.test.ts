// The scenarios of the share consumer that depend on a lock or a timeout, in virtual time.

import { simulate } from 'klamm/simulation'
import { test } from 'vitest'
import { timedShareScenarios } from '../../integration/interop/share-scenarios.ts'
import { Site } from '../../integration/interop/site.ts'
import { config } from '../queue/world.ts'

const shortLocks = { ...config, 'group.share.min.record.lock.duration.ms': 1_000 }

test.each(Object.entries(timedShareScenarios))('%s', async (_, scenario) => {
  await simulate({ seed: 1, faults: [], config: shortLocks }, async world => {
    await using site = new Site([], world.client())
    await scenario(site)
  })
})
