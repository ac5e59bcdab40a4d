import { seeds } from '@klamm/base/testing'
import { describe, test } from 'vitest'
import { edits, scenarioWith } from './scenario.ts'
import { simulateExact } from './simulation.ts'

describe.for(edits)('after a deploy with a %s', edit => {
  test.each(seeds(1))('jobs finish, and repeat no step (seed %i)', async seed => {
    await simulateExact(scenarioWith(edit, seed, edit === 'rename' ? 10 : 30))
  })
})
