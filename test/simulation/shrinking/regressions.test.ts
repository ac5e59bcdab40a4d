// Replays the saved scenarios that once failed, and checks that they pass.

import { expect, test } from 'vitest'
import { explain } from '../simulation.ts'
import { readRegression, regressionNames } from './regressions.ts'

test.each(regressionNames().map(name => ({ name, ...readRegression(name) })))(
  '$what ($name)',
  async ({ scenario }) => {
    const { failure } = await explain(scenario)
    expect(failure).toBeUndefined()
  },
)
