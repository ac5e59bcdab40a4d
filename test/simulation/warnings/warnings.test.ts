// The invariants of the clients' log.

import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { runWithFault, runWithoutFaults } from './warnings.ts'

test.each(seeds(1))('a stalled client logs the cause and its end: seed %i', runWithFault)

test.each(seeds(1))('no client warns in a rolling restart: seed %i', runWithoutFaults)
