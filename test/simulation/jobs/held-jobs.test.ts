import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateHeldJobs } from './held-jobs.ts'

test.each(seeds(2))('held jobs rest until a deploy or a rollback (seed %d)', simulateHeldJobs)
