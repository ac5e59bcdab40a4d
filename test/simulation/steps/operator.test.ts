import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateOperator } from './operator.ts'

test.each(seeds(2))(
  'workflows that use every member survive cancels, redrives and deploys, with the seed %i',
  seed => simulateOperator(seed),
)
