// The Node.js flags with which a broker process is started.

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { heapFlags } from './launch-process.ts'

test('heapFlags() sets V8’s heap limit according to the configured heap size', () => {
  const program = 'v8.getHeapStatistics().heap_size_limit / 2 ** 20'
  const limitOf = (heapMiB: number | undefined) =>
    Number(execFileSync(process.execPath, [...heapFlags(heapMiB), '-p', program]))
  expect([128, 1_024].map(limitOf)).toEqual([128 + 24, 1_024 + 192])
  expect(limitOf(undefined)).toBeGreaterThan(0)
})
