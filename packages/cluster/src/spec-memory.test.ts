import {
  type MemoryPlacement,
  memoryBudget,
  oldGenerationBytes,
} from '@klamm/node/run/memory-budget'
import { expect, test } from 'vitest'
import { checkSpec } from './spec.ts'

const mebibyte = 1024 * 1024
const machine = { containerBytes: 1_536 * mebibyte, heapLimitBytes: 720 * mebibyte }

test.each<[MemoryPlacement, number, number]>([
  [{ mode: 'standalone', brokerCount: 1 }, 1_536, 480],
  [{ mode: 'worker', brokerCount: 1 }, 768, 480],
  [{ mode: 'process', brokerCount: 3 }, 256, 480],
  [{ mode: 'inline', brokerCount: 3 }, 256, 80],
  [{ mode: 'worker', brokerCount: 30 }, 192, 480],
  [{ mode: 'worker', brokerCount: 3, bytes: 400 * mebibyte }, 400, 480],
])('%o gets %i MiB, with at most %i MiB of state', (placement, total, heap) => {
  const { totalBytes, heapBytes } = memoryBudget(placement, machine)
  expect([totalBytes / mebibyte, Math.round(heapBytes / mebibyte)]).toEqual([total, heap])
})

test.each([
  [320, '--max-old-space-size=128', 24_000, 128],
  [448, '--max-old-space-size=64 --max_old_space_size=256', 24_000, 256],
  [4_288, '', 24_000, 4_096],
  [259, '', 510, 208],
])(
  'of a heap limit of %i MiB with "%s", the young generation is left out',
  (whole, flags, container, old) => {
    expect(oldGenerationBytes(whole * mebibyte, flags, container * mebibyte) / mebibyte).toBe(old)
  },
)

test('the memory option is a size with a unit, and large enough for a broker', () => {
  expect(checkSpec({ memory: '0.5GiB' }).memoryBytes).toBe(512 * mebibyte)
  expect(() => checkSpec({ memory: '512' })).toThrow(
    'memory: must be a size with a unit, such as 512MiB, got "512"',
  )
  expect(() => checkSpec({ memory: 512 as never })).toThrow('memory: must be a size with a unit')
  expect(() => checkSpec({ memory: '64MiB' })).toThrow('memory: must be at least 192MiB')
})

test.each<[MemoryPlacement, number | undefined, number | undefined]>([
  [{ mode: 'standalone', brokerCount: 1 }, 10_000, 8_800],
  [{ mode: 'process', brokerCount: 3 }, 1_024, 512],
  [{ mode: 'worker', brokerCount: 3 }, 60_000, 8_800],
  [{ mode: 'inline', brokerCount: 1 }, undefined, undefined],
])('%o with %s open files allows %s connections', (placement, openFileLimit, count) => {
  expect(memoryBudget(placement, { ...machine, openFileLimit }).maxSockets).toBe(count)
})
