// Random handlers are retried from each of their steps.

import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { modes } from './modes.ts'
import { simulateSteps } from './simulation.ts'

describe.each(modes)('in %s jobs', mode => {
  test.each(seeds(mode === 'marked' ? 6 : 2))(
    'a retry repeats a step and those after it, and no other (seed %i)',
    seed => simulateSteps(seed, ['retry'], mode),
  )
})
