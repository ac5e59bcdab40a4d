import { expect, test } from 'vitest'
import { DiskSpace, nextCheckMs } from './disk-space.ts'

const mebibyte = 1024 * 1024

test('rejects clients first and readmits them last, with hysteresis', () => {
  const room = new DiskSpace()
  const refusedAt = (freeMiB: number) => {
    room.update(freeMiB * mebibyte, 400 * mebibyte)
    return room.refused
  }
  expect(refusedAt(400)).toEqual([])
  expect(refusedAt(399)).toEqual(['client'])
  expect(refusedAt(200)).toEqual(['client'])
  expect(refusedAt(199)).toEqual(['client', 'follower'])
  expect(refusedAt(99)).toEqual(['client', 'follower', 'coordinator'])
  expect(refusedAt(124)).toEqual(['client', 'follower', 'coordinator'])
  expect(refusedAt(125)).toEqual(['client', 'follower'])
  expect(refusedAt(250)).toEqual(['client'])
  expect(refusedAt(499)).toEqual(['client'])
  expect(refusedAt(500)).toEqual([])
  expect(refusedAt(400)).toEqual([])
})

test('update() returns whether the set of rejected writers changed', () => {
  const room = new DiskSpace()
  const looks = [600, 300, 300, 700].map(free => room.update(free * mebibyte, 500 * mebibyte))
  expect(looks).toEqual([false, true, false, true])
})

test('keeps the last few MiB free even without a configured reserve', () => {
  const room = new DiskSpace()
  room.update(17 * mebibyte, 0)
  expect(room.refused).toEqual([])
  room.update(15 * mebibyte, 0)
  expect(room.refused).toEqual(['client', 'follower', 'coordinator'])
})

test('on a small volume of a large disk, coordinators can write after clients are rejected', () => {
  const room = new DiskSpace()
  const refusedAt = (freeMiB: number) => {
    room.update(freeMiB * mebibyte, 8 * mebibyte, 1_000 * mebibyte)
    return room.refused
  }
  expect(refusedAt(8)).toEqual([])
  expect(refusedAt(7)).toEqual(['client'])
  expect(refusedAt(1)).toEqual(['client', 'follower', 'coordinator'])
  room.update(1_000 * mebibyte, 8 * mebibyte, 15 * mebibyte)
  expect(room.refused).toEqual(['client', 'follower', 'coordinator'])
})

test('checks more often as free space decreases', () => {
  const reserve = 500 * mebibyte
  const waits = [Infinity, 100_000, 3_000, 400].map(free => nextCheckMs(free * mebibyte, reserve))
  expect(waits).toEqual([5_000, 5_000, 1_250, 250])
})
