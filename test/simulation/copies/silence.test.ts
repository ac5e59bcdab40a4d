import { seeds } from '@klamm/base/testing'
import { test } from 'vitest'
import { corruptWriter, cutOffSurvivor, silentOriginal } from './silence.ts'

test.each(seeds([2, 3, 6]))('disks go on looking for a silent original (seed %i)', seed =>
  silentOriginal(seed),
)

test.each(seeds(3))('a recovery reports what its survivor cannot know (seed %i)', seed =>
  cutOffSurvivor(seed),
)

test.each(seeds(2))('only the original replaces a corrupt writer entry (seed %i)', seed =>
  corruptWriter(seed),
)
