import { expect, test } from 'vitest'
import { writeBatch } from '../runtime/testing/batch-writer.ts'
import type { StateRange } from './core/share-state.ts'
import { initialState, type StateRecord } from './core/types.ts'
import { decodeRanges, encodeRanges, stateCodec } from './state-codec.ts'

const range = (
  firstOffset: number,
  lastOffset: number,
  fields: Partial<StateRange> = {},
): StateRange => {
  return {
    firstOffset,
    lastOffset,
    state: 'acknowledged',
    deliveryCount: 0,
    notBeforeMs: 0,
    ...fields,
  }
}

const hex = (bytes: Uint8Array | null) => Buffer.from(bytes ?? []).toString('hex')

test('ranges have a fixed encoding of three bytes or more', () => {
  const ranges = [
    range(12, 13),
    range(14, 14, { state: 'available', deliveryCount: 2, notBeforeMs: 258 }),
    range(20, 20, { state: 'archiving', deliveryCount: 1, error: 'é' }),
  ]
  const bytes = encodeRanges({ startOffset: 10, ranges })
  expect(hex(bytes)).toBe(['020101', '0000240000000000000102', '05001a03c3a9'].join(''))
  expect(decodeRanges(10, bytes)).toEqual(ranges)
  expect(decodeRanges(10, encodeRanges({ startOffset: 10, ranges: [] }))).toEqual([])
})

test('offset deltas beyond 32 bits and high delivery counts survive a round trip', () => {
  const ranges = [range(2 ** 32 - 1, 2 ** 40, { state: 'archived', deliveryCount: 1001 })]
  expect(decodeRanges(0, encodeRanges({ startOffset: 0, ranges }))).toEqual(ranges)
})

test('error messages beyond 64 KiB in total are dropped, but their ranges are kept', () => {
  const ranges = Array.from({ length: 20 }, (_, i) => range(i, i, { error: 'x'.repeat(4096) }))
  const decoded = decodeRanges(0, encodeRanges({ startOffset: 0, ranges }))
  expect(decoded.map(({ error }) => error !== undefined)).toEqual(ranges.map((_, i) => i < 16))
})

test('records have a fixed encoding', () => {
  const key = {
    kind: 'partition',
    groupId: 'g',
    topicId: 'AAAAAAAAAAAAAAAAAAAABQ',
    partition: 2,
  } as const
  const value = {
    ...initialState,
    stateEpoch: 3,
    leaderEpoch: 4,
    sequence: 5,
    startOffset: 6,
    finishedCount: 7,
    ranges: Uint8Array.of(9),
  }
  const records: StateRecord[] = [
    { ...key, value },
    { kind: 'epoch', groupId: 'g', epoch: 3 },
    { ...key, value: undefined },
  ]
  const stored = records.map(record => stateCodec.encode(record))
  const long = (n: number) => `000000000000000${n}`
  expect(stored.slice(0, 2).map(each => `${hex(each.key)} ${hex(each.value)}`)).toEqual([
    `2710000167${long(0)}${long(5)}00000002 0000${long(3)}00000004${long(5)}${long(6)}${'f'.repeat(16)}${long(7)}020900`,
    `2711 0000${long(3)}026700`,
  ])
  expect([...stateCodec.decodeBatch(writeBatch(stored, 0))]).toEqual(records)
  const leased = stateCodec.encode({ ...key, value: { ...value, leaseMs: 250 } })
  expect(hex(leased.value)).toMatch(/0209010004000000fa$/)
})
