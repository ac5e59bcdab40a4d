import { expect, test } from 'vitest'
import { cleanupDoubtOf, Ledger, lossOf, totalLoss } from './ledger.ts'

/** A ledger of `count` acknowledged records, of which all but `missing` were found. */
function checked(count: number, missing: readonly number[] = []): Ledger {
  const sending = new Ledger()
  sending.acknowledge(0, count)
  const ledger = new Ledger(structuredClone(sending.data))
  for (let i = 0; i < count; i++) if (!missing.includes(i)) ledger.find(i)
  return ledger
}

const loss = (ledger: Ledger, doubt?: string) => lossOf([ledger.data.counts], doubt)

test('nothing is lost if every acknowledged record is found', () => {
  expect(loss(checked(100))).toEqual({ status: 'none', acknowledged: 100, lost: 0, duplicates: 0 })
})

test.each([0, 7, 8, 19_999])('finds that record %i is missing', sequence => {
  expect(loss(checked(20_000, [sequence]))).toMatchObject({ status: 'lost', lost: 1 })
})

test('neither a duplicate nor an unacknowledged record makes up for a missing one', () => {
  const ledger = checked(100, [50])
  ledger.find(49)
  ledger.find(100)
  expect(loss(ledger)).toEqual({ status: 'lost', acknowledged: 100, lost: 1, duplicates: 1 })
})

test('a record whose send failed is not lost, nor a job that ran before its acknowledgement', () => {
  const ledger = new Ledger()
  ledger.find(5)
  ledger.acknowledge(5, 1)
  expect(loss(ledger)).toMatchObject({ status: 'none', acknowledged: 1 })
})

test('a million records take less than a third of a megabyte', () => {
  const { acknowledged, found } = checked(1_000_000).data
  expect(acknowledged.length + found.length).toBeLessThan(333_000)
})

test('an incomplete check reports neither a loss nor that there is none', () => {
  for (const ledger of [checked(10), checked(10, [1])])
    expect(loss(ledger, 'no quorum')).toMatchObject({ status: 'unverified', lost: null })
})

test('over several rounds, a loss outweighs an incomplete check, and that a complete one', () => {
  const [none, lost, open] = [loss(checked(10)), loss(checked(10, [1])), loss(checked(10), 'why')]
  expect(totalLoss([none, none])).toMatchObject({ status: 'none', acknowledged: 20 })
  expect(totalLoss([none, open])).toMatchObject({ status: 'unverified', lost: null })
  expect(totalLoss([open, lost, lost])).toMatchObject({ status: 'lost', lost: 2, reason: 'why' })
})

test.each([
  [0, 4, true, expect.stringContaining('compaction')],
  [6, 4, true, expect.stringContaining('retention')],
  [0, 10, true, undefined],
  [0, 4, false, undefined],
])('only a cleanup that has happened puts a loss in doubt (%#)', (low, read, mayCompact, doubt) => {
  expect(cleanupDoubtOf([{ low, high: 10 }], read, mayCompact)).toEqual(doubt)
})
