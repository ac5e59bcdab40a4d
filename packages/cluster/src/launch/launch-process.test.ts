// How a process is started that has a broker.

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { heapFlags } from './launch-process.ts'

test('V8 gives the objects of a broker as much memory as they are to have', () => {
  const program = 'v8.getHeapStatistics().heap_size_limit / 2 ** 20'
  const limitOf = (heapMiB: number | undefined) =>
    Number(execFileSync(process.execPath, [...heapFlags(heapMiB), '-p', program]))
  expect([128, 1_024].map(limitOf)).toEqual([128 + 24, 1_024 + 192])
  expect(limitOf(undefined)).toBeGreaterThan(0)
})
