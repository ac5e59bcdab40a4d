import { concatBytes } from '@klamm/base'
import { readRecords } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { batchOf } from '../partition/testing/replica.ts'
import { KeyOffsets } from './key-offsets.ts'
import { PooledCleaner } from './pooled-cleaner.ts'

test('a worker thread indexes keys and cleans batches like the inline cleaner', async () => {
  await using cleaner = new PooledCleaner()
  const old = batchOf({ key: 'k', values: ['1', '2'], baseOffset: 0 })
  const batches = () => concatBytes([old, batchOf({ key: 'k', values: ['3'], baseOffset: 2 })])
  const keys = new SharedArrayBuffer(KeyOffsets.bytesFor(3))
  await cleaner.indexKeys({ batches: batches(), keys })
  const isNeeded = [true, false]
  const task = { keys, isNeeded, wallMs: 1_000, deleteRetentionMs: 1 }
  const [first, second] = await cleaner.clean({ ...task, batches: batches() })
  expect(second).toBe('same')
  expect([...readRecords(first as Uint8Array)]).toEqual([])
  expect(await cleaner.clean({ ...task, batches: batches(), isNeeded: [] })).toEqual([
    'gone',
    'same',
  ])
})

test('a pool that was never used can be disposed', async () => {
  await new PooledCleaner()[Symbol.asyncDispose]()
})
