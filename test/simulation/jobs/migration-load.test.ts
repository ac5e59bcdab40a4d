// A few seeds of the migration under load.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { migrateUnderLoad } from './migration-load.ts'

test.each(seeds(2))('a migration under load loses and revives no job (seed %i)', async seed => {
  await expect(migrateUnderLoad(seed)).resolves.toBeUndefined()
})
