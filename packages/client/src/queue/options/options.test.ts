// Tests the checks of a job's options.

import { expect, test } from 'vitest'
import { checkJobOptions } from './options.ts'

test('a key or id that was cut inside an emoji is refused', () => {
  const half = '😀'.slice(0, 1)
  expect(() => checkJobOptions({ key: '😀', jobId: '😀' })).not.toThrow()
  expect(() => checkJobOptions({ key: half })).toThrow('key is a string with half of a surrogate')
  expect(() => checkJobOptions({ jobId: half })).toThrow('jobId is a string with half of a')
})
