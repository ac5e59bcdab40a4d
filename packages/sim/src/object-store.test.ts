import { expect, test } from 'vitest'
import { type ObjectFaults, SimObjectStore } from './object-store.ts'
import { SimWorld } from './world.ts'

const { signal } = new AbortController()
const bytes = Uint8Array.of(1, 2, 3)

function setUp(faults: Partial<ObjectFaults> = {}) {
  const world = new SimWorld({ seed: 1 })
  const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  bucket.setFaults(faults)
  const store = bucket.view(world.node('a').start().clock, 'a')
  return { world, scheduler: world.scheduler, bucket, store }
}

test.each([
  [{ failureRate: 1 }, false, false],
  [{ isDown: true }, false, false],
  [{ lostResponseRate: 1 }, true, true],
  [{ lateRate: 1 }, false, true],
])('with %o a put fails, and is stored at once: %s, later: %s', async (faults, now, later) => {
  const { scheduler, bucket, store } = setUp(faults)
  await expect(scheduler.settle(store.put('k', bytes, signal))).rejects.toMatchObject({
    code: 'unavailable',
  })
  expect(bucket.objects.has('k')).toBe(now)
  await scheduler.runFor(60_000)
  expect(bucket.objects.has('k')).toBe(later)
})

test('the put of a crashed process takes effect, and never resumes it', async () => {
  const { world, scheduler, bucket, store } = setUp()
  const events: string[] = []
  bucket.onChange = ({ key, by }) => events.push(`${by} put ${key}`)
  void store.put('k', bytes, signal).finally(() => events.push('resumed'))
  world.node('a').crash()
  await scheduler.runFor(60_000)
  expect(events).toEqual(['a put k'])
})

test('a corrupted read leaves the object intact', async () => {
  const { scheduler, bucket, store } = setUp({ corruptReadRate: 1 })
  await scheduler.settle(store.put('k', bytes, signal))
  expect(await scheduler.settle(store.get('k', undefined, signal))).not.toEqual(bytes)
  expect(bucket.objects.get('k')).toEqual(bytes)
})

test('only different bytes count as overwriting', async () => {
  const { scheduler, bucket, store } = setUp()
  for (const key of ['same', 'same', 'other']) await scheduler.settle(store.put(key, bytes, signal))
  await scheduler.settle(store.put('other', Uint8Array.of(1, 2, 4), signal))
  expect([...bucket.overwritten]).toEqual(['other'])
})
