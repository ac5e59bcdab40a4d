import { InvariantError } from '@klamm/base'
import { expect, test } from 'vitest'
import { checkLogOffsets } from './watermarks.ts'

const watermarks = {
  logStartOffset: 1,
  highWatermark: 3,
  durableEndOffset: 4,
  logEndOffset: 5,
}

test('accepts watermarks that are in order or equal', () => {
  checkLogOffsets(watermarks)
  checkLogOffsets({
    logStartOffset: 3,
    highWatermark: 3,
    durableEndOffset: 3,
    logEndOffset: 3,
  })
})

test.each([
  { logStartOffset: -1 },
  { logStartOffset: 4 },
  { highWatermark: 0 },
  { highWatermark: 5 },
  { durableEndOffset: 6 },
])('throws on watermarks that are out of order: %j', wrong => {
  expect(() => checkLogOffsets({ ...watermarks, ...wrong })).toThrow(InvariantError)
})
