import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { Pacer } from '../background/pacer.ts'
import type { Partition } from '../partition/partition.ts'
import { CrashEngine } from '../storage/testing/crash-engine.ts'
import { settled } from '../storage/testing/filled-store.ts'
import { type IndexTable, scheduleFormat } from './index-store.ts'
import { IndexedReplicas } from './indexed-replicas.ts'

/** The log ids in each of the first writes, of `count` replicas that always have changes. */
async function firstWrites(count: number, isUrgent: boolean): Promise<string[]> {
  const clock = new TestClock()
  const writes: string[] = []
  await using replicas = new IndexedReplicas<{ partition: Partition; table: IndexTable }, string>(
    {
      clock,
      pacer: new Pacer({ clock, isUrgent: () => false }),
      log: silentLogger,
      storage: new CrashEngine(),
      hasReplicas: () => true,
      hasDiskSpace: () => true,
      onFailure: error => expect.unreachable(String(error)),
    },
    {
      name: 'the index',
      format: scheduleFormat,
      workPerTurn: 1,
      open: (partition, store) => ({ partition, table: store.table(partition.key) }),
      close() {},
      indexOf: ({ table }) => ({
        hasUnstoredChanges: true,
        takeChanges: () => [table, new Map([['key', 'value']])],
        stored() {},
      }),
      step: () => 0,
      isUrgent: () => isUrgent,
      onStored: stored => writes.push(stored.map(({ partition }) => partition.key).join('')),
    },
  )
  const log = { allowance: { mayRead: () => true } }
  for (const key of 'abcdefghijklmnopqrst'.slice(0, count))
    replicas.set({ key, log } as unknown as Partition, true)
  for (const replica of replicas.all()) replicas.changed(replica)
  while (writes.length < 5) {
    await settled()
    clock.advance(1_000)
  }
  return writes.slice(0, 5)
}

test('many replicas take turns in the writes of their indexes', async () => {
  expect(await firstWrites(20, false)).toEqual(['abcde', 'fghij', 'klmno', 'pqrst', 'abcde'])
})

test('a write covers all replicas if they are few, or if it is urgent', async () => {
  expect(new Set(await firstWrites(4, false))).toEqual(new Set(['abcd']))
  expect(new Set(await firstWrites(8, true))).toEqual(new Set(['abcdefgh']))
})
