import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { simulateFailedReplay, simulateHeldJobs } from './held-jobs.ts'

test.each(seeds(2))('held jobs rest until a deploy or a rollback (seed %d)', simulateHeldJobs)

test.each(seeds(1))('a new leader retries a failed replay (seed %d)', simulateFailedReplay)
