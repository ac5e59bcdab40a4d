import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateSagas } from './sagas.ts'

test.each(seeds(2))(
  'cancelled, failed and redriven sagas leave all their effects or none, with the seed %i',
  seed => simulateSagas(seed),
)
