import { expect, test } from 'vitest'
import {
  choosePoint,
  currentHistory,
  type ListedHistory,
  newHistoryId,
  type WantedPoint,
} from './choice.ts'

/** A negative time stands for an upload that did not finish. */
function history(id: string, ...times: number[]): ListedHistory {
  const manifests = times.map((time, round) => {
    return { term: 1, round, timeMs: Math.abs(time), isFull: round === 0, isPoint: time > 0 }
  })
  return { id, manifests }
}

function chosen(all: ListedHistory[], wanted: WantedPoint = {}): [string, number] {
  const { history, name } = choosePoint('the store', all, wanted)
  return [history.id, name.timeMs]
}

const restored = newHistoryId(100, 7)

test('the last point at or before the time is chosen, never an unfinished upload', () => {
  const all = [history('original', 10, 20, -30, 40, -50)]
  expect(chosen(all)).toEqual(['original', 40])
  expect(chosen(all, { atMs: 39 })).toEqual(['original', 20])
  expect(chosen(all, { atMs: 20 })).toEqual(['original', 20])
  expect(() => chosen([history('original', -10)])).toThrow('no upload has finished')
})

test('a history that began after the other had ended succeeds it', () => {
  const all = [history('original', 10, 90), history(restored, 110)]
  expect(chosen(all)).toEqual([restored, 110])
  expect(chosen(all, { atMs: 105 })).toEqual(['original', 90])
})

test('a restore replaces a history that was stopped only after the command had run', () => {
  const all = [history('original', 10, 105), history(restored, 110)]
  expect(currentHistory('the store', all, undefined)).toBe(restored)
  expect(() => currentHistory('the store', all, 'original')).toThrow('has replaced "original"')
})

test('a restore that has made no point replaces nothing, and an earlier history never does', () => {
  const unused = [history('original', 10), history(restored, -110)]
  expect(currentHistory('the store', unused, undefined)).toBe('original')
  const returned = [history('original', 500), history(restored, 110)]
  expect(() => currentHistory('the store', returned, undefined)).toThrow('at the same time')
})

test.each([115, 120])('histories that ran side by side must be named (until %i)', lastMs => {
  const all = [history('original', 10, lastMs), history(restored, 110, 118)]
  expect(() => chosen(all)).toThrow(expect.objectContaining({ code: 'ambiguous' }))
  expect(() => currentHistory('the store', all, undefined)).toThrow('move their folders')
  expect(currentHistory('the store', all, 'original')).toBe('original')
  expect(chosen(all, { history: 'original' })).toEqual(['original', lastMs])
})
