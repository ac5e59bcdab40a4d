// A few seeds of the upgrade under load.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { upgradeUnderLoad } from './upgrade-load.ts'

test.each(seeds(2))('an upgrade under load loses and revives no job (seed %i)', async seed => {
  await expect(upgradeUnderLoad(seed)).resolves.toBeUndefined()
})
