// Random handlers are retried from each of their steps.

import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateSteps } from './simulation.ts'

test.each(seeds(6))('a retry repeats a step and those after it, and no other (seed %i)', seed =>
  simulateSteps(seed, ['retry']),
)
