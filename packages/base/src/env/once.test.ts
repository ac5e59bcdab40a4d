// Tests `once()`, which makes an asynchronous function such as `stop()` idempotent.

import { expect, test } from 'vitest'
import { once } from './once.ts'

test('runs the function once and returns the same promise to every caller', async () => {
  let count = 0
  const done = Promise.withResolvers<void>()
  const stop = once(() => {
    count += 1
    return done.promise
  })
  const [first, second] = [stop(), stop()]
  expect(first).toBe(second)
  done.resolve()
  await first
  await stop()
  expect(count).toBe(1)
})

test('rejects for every caller if the function fails', async () => {
  const stop = once(() => Promise.reject(new Error('stuck')))
  await expect(stop()).rejects.toThrow('stuck')
  await expect(stop()).rejects.toThrow('stuck')
})
