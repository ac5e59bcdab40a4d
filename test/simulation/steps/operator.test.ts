import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { modes } from './modes.ts'
import { simulateOperator } from './operator.ts'

describe.each(modes)('in %s jobs', mode => {
  test.each(seeds(2))(
    'workflows that use every member survive cancels, redrives and deploys, with the seed %i',
    seed => simulateOperator(seed, mode),
  )
})
