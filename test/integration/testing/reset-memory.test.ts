// It has a process of its own, because it reads `memoryUsage`.

import { setFlagsFromString } from 'node:v8'
import { test } from 'vitest'
import { checkMemory } from '../../simulation/snapshots/checker.ts'

// What the compilers allocate for hot functions would look like a slow leak.
setFlagsFromString('--no-turbofan')
setFlagsFromString('--no-maglev')

const resets = 200

test(`${resets} resets of a test cluster do not grow its memory`, () => checkMemory(1, 20, resets))
