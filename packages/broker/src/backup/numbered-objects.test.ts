import { SimObjectStore, SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { NumberedObjects } from './numbered-objects.ts'

const { signal } = new AbortController()

function setUp() {
  const world = new SimWorld({ seed: 1 })
  const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  const store = bucket.view(world.node('a').start().clock)
  const open = () => new NumberedObjects<string>(store, 'log/')
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work)
  return { bucket, first: open(), second: open(), settle }
}

test('of two appends to the same entry one wins, and both writers learn which', async () => {
  const { first, second, settle } = setUp()
  await settle(Promise.all([first.append('a', signal), second.append('b', signal)]))
  expect(first.last).toMatchObject({ number: 1, value: second.last?.value })
})

test('old entries are deleted, and a writer that is far behind does not mistake the gap for the end', async () => {
  const { bucket, first, second, settle } = setUp()
  await settle(second.append('behind', signal))
  await settle(first.sync(signal))
  for (let i = 0; i < 200; i++) {
    await settle(first.append(`${i}`, signal))
    await settle(first.trim(signal))
  }
  expect(bucket.objects.size).toBeLessThanOrEqual(64)
  await settle(second.append('late', signal))
  expect(second.last).toMatchObject({ number: 201, value: '199' })
})

test('an emptied folder has no last entry, and a corrupt entry is an error with a remedy', async () => {
  const { bucket, first, settle } = setUp()
  await settle(first.append('a', signal))
  bucket.objects.set('log/0000000002', new Uint8Array(9))
  await expect(settle(first.sync(signal))).rejects.toThrow('is corrupt: delete the folder log/')
  bucket.objects.clear()
  await settle(first.sync(signal))
  expect(first.last).toBeUndefined()
})
