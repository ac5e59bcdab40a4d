import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateCompletions } from './completions.ts'

test.each(seeds(3))('completions are committed in time (seed %d)', simulateCompletions)
