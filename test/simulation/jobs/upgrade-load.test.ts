// A few seeds of the upgrade under load. UPGRADE_SEEDS and UPGRADE_FIRST_SEED choose others.

import { expect, test } from 'vitest'
import { upgradeUnderLoad } from './upgrade-load.ts'

const { UPGRADE_SEEDS = 2, UPGRADE_FIRST_SEED = 1 } = process.env
const seeds = Array.from(
  { length: Number(UPGRADE_SEEDS) },
  (_, i) => Number(UPGRADE_FIRST_SEED) + i,
)

test.each(seeds)('an upgrade under load loses and revives no job (seed %i)', async seed => {
  await expect(upgradeUnderLoad(seed)).resolves.toBeUndefined()
})
