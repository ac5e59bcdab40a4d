import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { checkHeldSlots } from './held-slots.ts'

test.each(seeds(4))('jobs that wait inside a shared limiter all complete, with the seed %i', seed =>
  checkHeldSlots(seed),
)
