// Tests when a caller that waits for records to deliver is woken.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { FetchPartition } from '../fetch/core/fetch-partition.ts'
import { OwnedPartition } from '../owned-partition.ts'
import { Delivery } from './delivery.ts'

/** Creates a partition that has fetched data ready for delivery. */
function partitionWithRecords(partition: number): OwnedPartition<unknown, unknown> {
  const fetch = new FetchPartition('orders', partition)
  fetch.seek(0)
  fetch.fetched([{ bytes: undefined, header: undefined, nextOffset: 1 }], 0)
  const deserializers = { key: undefined, value: undefined }
  const owner = {
    commitMessage: async () => {},
    released: () => {},
    untilPrepared: async () => {},
    prepared: () => {},
    dropped: () => {},
  }
  return new OwnedPartition(fetch, deserializers, owner)
}

test('whenReady() does not resolve until suspended delivery is resumed', async () => {
  const delivery = new Delivery(new TestClock())
  const partitions = [partitionWithRecords(0), partitionWithRecords(1)]
  for (const partition of partitions) delivery.ready(partition)
  delivery.suspend()
  expect(delivery.claim()).toBeUndefined()
  let woken = 0
  const { signal } = new AbortController()
  const waiting = partitions.map(async () => {
    await delivery.whenReady(signal)
    woken += 1
  })
  await Promise.resolve()
  await Promise.resolve()
  expect(woken).toBe(0)
  delivery.resume(partitions)
  await Promise.all(waiting)
  expect([delivery.claim(), delivery.claim()]).toEqual(partitions)
  expect(delivery.claim()).toBeUndefined()
})
