// Tests which values a sliding window includes.

import { expect, test } from 'vitest'
import { SlidingWindow } from './sliding-window.ts'

test('the window includes the current and the previous interval, but no older ones', () => {
  const recent = new SlidingWindow<number[]>(10, 100, () => [])
  const seen = (nowMs: number) => {
    const { parts, spanMs } = recent.until(nowMs)
    return [parts.flat(), spanMs]
  }
  recent.at(105).push(1)
  expect(seen(109)).toEqual([[1], 9])
  recent.at(110).push(2)
  expect(seen(119)).toEqual([[1, 2], 19])
  recent.at(120).push(3)
  expect(seen(121)).toEqual([[2, 3], 11])
  expect(seen(141)).toEqual([[], 11])
})
