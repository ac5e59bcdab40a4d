// `DiskThrottle` simulates a disk that is slower than the real one.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { DiskThrottle } from './disk-throttle.ts'

const mebibyte = 1024 * 1024

function paced() {
  const clock = new TestClock()
  const pace = new DiskThrottle(clock)
  const done: string[] = []
  const commit = (name: string, bytes: number, committed = Promise.resolve()): void => {
    pace.written(committed, bytes).then(
      () => done.push(name),
      () => done.push(`${name} failed`),
    )
  }
  const after = async (ms: number): Promise<readonly string[]> => {
    clock.advance(ms)
    await new Promise(setImmediate)
    return [...done]
  }
  return { pace, commit, after }
}

test('completes commits one after another, at the configured rate', async () => {
  const { pace, commit, after } = paced()
  pace.rate = () => mebibyte
  commit('one', mebibyte)
  commit('two', 2 * mebibyte)
  expect(await after(999)).toEqual([])
  expect(await after(1)).toEqual(['one'])
  expect(await after(1_999)).toEqual(['one'])
  expect(await after(1)).toEqual(['one', 'two'])
  // An idle disk does not accumulate credit for later commits.
  await after(10_000)
  commit('three', mebibyte)
  expect(await after(999)).toEqual(['one', 'two'])
  expect(await after(1)).toEqual(['one', 'two', 'three'])
})

test('without a rate, a commit is not delayed, but never overtakes an earlier one', async () => {
  const { pace, commit, after } = paced()
  commit('free', mebibyte)
  expect(await after(0)).toEqual(['free'])
  pace.rate = () => mebibyte
  commit('slow', mebibyte)
  pace.rate = () => -1
  commit('next', mebibyte)
  expect(await after(999)).toEqual(['free'])
  expect(await after(1)).toEqual(['free', 'slow', 'next'])
})

test('a failed commit rejects immediately', async () => {
  const { pace, commit, after } = paced()
  pace.rate = () => 1
  commit('broken', mebibyte, Promise.reject(new Error('the disk')))
  expect(await after(0)).toEqual(['broken failed'])
})
