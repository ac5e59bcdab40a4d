import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { collectionsIn } from './collections.ts'
import { collectingPercentIn } from './sampled.ts'

test('adds up pauses and steps of marking, and counts only full collections', () => {
  const trace = [
    '[7:0x1]   31 ms: Scavenge 4.4 (4.7) -> 3.8 (5.7) MB, 1.50 / 0.00 ms  (average mu = 1.000)',
    '{"level":"warn","message":"a request took 1200 ms: 3 / 4 ms  "}',
    '[7:0x2:0] 90 ms: Mark-Compact (reduce) 9.1 (12.0) -> 8.0 (11.0) MB, pooled: 0.0 MB, 6.25 / 0.01 ms (+ 2.25 ms in 9 steps since start of marking)',
    // Node 26.
    '[7:0x1] 99 ms: Incremental Mark-Compact 9.1 (12.0) -> 8.0 (11.0) MB, 10.00 / 0.00 ms (+ 0.0 ms in 1 steps)',
  ]
  expect(collectionsIn(trace.join('\n'))).toEqual({ fullCount: 2, seconds: 0.02 })
})

test('a sample counts as garbage collection by any function on its stack', () => {
  const stacks = [
    '\t1 v8::internal::HeapObject::SizeFromMap\n\t2 v8::internal::ConcurrentMarking::RunMajor',
    '\t1 v8::internal::HeapObject::SizeFromMap\n\t2 v8::internal::ValueSerializer::WriteObject',
    '\t1 memmove\n\t2 mdb_put',
    '\t1 madvise\n\t2 v8::internal::Heap::CollectGarbage',
  ]
  expect(collectingPercentIn(`\n${stacks.join('\n\n')}\n\n`)).toBe(50)
})

test("reads this Node's trace", async () => {
  const args = ['--trace-gc', '--expose-gc', '-e', 'gc(); gc()']
  expect(collectionsIn((await execute(process.execPath, args)).stdout).fullCount).toBe(2)
})
