import { expect, test } from 'vitest'
import { choosePoint, type ListedHistory, newHistoryId, type WantedPoint } from './choice.ts'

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

test.each([105, 120])('histories that ran side by side must be named (until %i)', lastMs => {
  const all = [history('original', 10, lastMs), history(restored, 110)]
  expect(() => chosen(all)).toThrow(expect.objectContaining({ code: 'ambiguous' }))
  expect(chosen(all, { history: 'original' })).toEqual(['original', lastMs])
})
