import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { modes } from './modes.ts'
import { simulateSagas } from './sagas.ts'

describe.each(modes)('in %s jobs', mode => {
  test.each(seeds(2))(
    'cancelled, failed and redriven sagas leave all their effects or none, with the seed %i',
    seed => simulateSagas(seed, mode),
  )
})
