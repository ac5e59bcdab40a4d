// Fault injection on simulated brokers.

import { seededTest } from '@klamm/base/testing'
import { expect } from 'vitest'
import { checkInjection } from './rounds.ts'

seededTest('faults affect what they match, and leave nothing behind', 3, async (_, seed) => {
  expect(await checkInjection(seed)).toBeGreaterThan(10)
})
