// Tests which records of a batch the log cleaner retains.

import { concatBytes, type Random } from '@klamm/base'
import { seededTest } from '@klamm/base/testing'
import {
  BatchBuilder,
  hasDeleteHorizon,
  markerBatch,
  readBatchHeader,
  readRecords,
  verifyCrc,
} from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { type CleanResult, clean, indexKeys } from './cleaner.ts'
import { KeyOffsets } from './key-offsets.ts'

type Entry = readonly [key: string | null, value: string | null]

const bytes = (text: string | null) => (text === null ? null : new TextEncoder().encode(text))
const text = (value: Uint8Array | null) => (value === null ? null : new TextDecoder().decode(value))

function batchOf(baseOffset: number, entries: readonly Entry[], compression?: 'gzip'): Uint8Array {
  const builder = new BatchBuilder()
  for (const [key, value] of entries) {
    builder.append({ key: bytes(key), value: bytes(value), timestamp: 1_000 })
  }
  return new Uint8Array(builder.build({ baseOffset, partitionLeaderEpoch: 0, compression }))
}

interface Options {
  /** The batches whose keys are indexed. Default: all batches. */
  readonly dirty?: readonly Uint8Array[]
  readonly isNeeded?: readonly boolean[]
  readonly wallMs?: number
  readonly deleteRetentionMs?: number
  readonly keepsTombstones?: boolean
}

function compacted(batches: readonly Uint8Array[], options: Options = {}): readonly CleanResult[] {
  const { dirty = batches, isNeeded = [], wallMs = 5_000, deleteRetentionMs = 100 } = options
  const keys = new ArrayBuffer(KeyOffsets.bytesFor(1_000))
  indexKeys({ batches: concatBytes(dirty), keys })
  const task = { ...options, keys, isNeeded, wallMs, deleteRetentionMs }
  return clean({ ...task, batches: concatBytes(batches) })
}

function after(batches: readonly Uint8Array[], outcomes: readonly CleanResult[]): Uint8Array[] {
  return batches.flatMap((batch, i) => {
    const outcome = outcomes[i]
    if (outcome === 'gone' || outcome === undefined) return []
    return [outcome === 'same' ? batch : outcome]
  })
}

function recordsOf(batches: readonly Uint8Array[]): string[] {
  return batches.flatMap(batch => {
    return [...readRecords(batch)].map(({ offset, key, value }) => {
      return `${offset} ${text(key)}=${text(value)}`
    })
  })
}

test('retains the last record of every key at its original offset', () => {
  const batches = [
    batchOf(0, [
      ['a', '1'],
      ['b', '1'],
    ]),
    batchOf(
      2,
      [
        ['a', '2'],
        ['a', '3'],
      ],
      'gzip',
    ),
    batchOf(4, [['c', '1']]),
    batchOf(5, [['b', '2']]),
  ]
  const outcomes = compacted(batches)
  expect([outcomes[0], outcomes[2], outcomes[3]]).toEqual(['gone', 'same', 'same'])
  const left = after(batches, outcomes)
  expect(recordsOf(left)).toEqual(['3 a=3', '4 c=1', '5 b=2'])
  expect(left.every(batch => verifyCrc(batch))).toBe(true)
})

test('retains a batch as an empty header if its header is still needed', () => {
  const batches = [batchOf(0, [['a', '1']]), batchOf(1, [['a', '2']])]
  const [first] = compacted(batches, { isNeeded: [true, false] })
  expect(first).toBeInstanceOf(Uint8Array)
  const header = readBatchHeader(first as Uint8Array)
  expect(header).toMatchObject({ baseOffset: 0, lastOffsetDelta: 0, recordCount: 0 })
  // A batch that is already empty is not rewritten.
  expect(compacted([first as Uint8Array], { isNeeded: [true] })).toEqual(['same'])
  expect(compacted([first as Uint8Array])).toEqual(['gone'])
})

test('an unlimited delete.retention.ms gives a delete horizon that a double holds exactly', () => {
  const batches = [batchOf(0, [['a', null]])]
  const first = after(batches, compacted(batches, { deleteRetentionMs: Number.MAX_SAFE_INTEGER }))
  const [batch = new Uint8Array()] = first
  expect(readBatchHeader(batch).baseTimestamp).toBe(2 ** 52)
  expect([...readRecords(batch)]).toMatchObject([{ timestamp: 1_000, value: null }])
  expect(compacted(first, { dirty: [], wallMs: Date.UTC(9999) })).toEqual(['same'])
})

test('an expired tombstone is kept while a replica may not have it', () => {
  const batches = [batchOf(0, [['a', null]])]
  const first = after(batches, compacted(batches))
  const later = { dirty: [], wallMs: 1_000_000 }
  expect(compacted(first, { ...later, keepsTombstones: true })).toEqual(['same'])
  expect(compacted(first, later)).toEqual(['gone'])
})

test('removes a tombstone delete.retention.ms after it was first compacted', () => {
  const batches = [
    batchOf(0, [['a', '1']]),
    batchOf(1, [
      ['a', null],
      ['b', '1'],
    ]),
  ]
  const first = after(batches, compacted(batches))
  expect(recordsOf(first)).toEqual(['1 a=null', '2 b=1'])
  const [batch = new Uint8Array()] = first
  const header = readBatchHeader(batch)
  expect([hasDeleteHorizon(header), header.baseTimestamp]).toEqual([true, 5_100])
  expect(compacted(first, { dirty: [], wallMs: 5_099 })).toEqual(['same'])
  expect(recordsOf(after(first, compacted(first, { dirty: [], wallMs: 5_100 })))).toEqual(['2 b=1'])
})

test('removes records without a key, but retains markers and unreadable batches', () => {
  const marker = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0, isCommit: true }
  const batches = [
    batchOf(0, [[null, 'x']]),
    new Uint8Array(markerBatch({ ...marker, timestamp: 1 })),
    rawBatch({ compression: 'gzip', body: new Uint8Array(30) }),
  ]
  expect(compacted(batches)).toEqual(['gone', 'same', 'same'])
})

seededTest('any log, compacted in any steps, gives the same last values', 30, random => {
  let log = randomLog(random)
  const expected = lastValues(log)
  for (let from = 0; from < log.length;) {
    const to = Math.min(log.length, from + 1 + random.below(10))
    const outcomes = compacted(log.slice(0, to), { dirty: log.slice(from, to) })
    const cleaned = after(log.slice(0, to), outcomes)
    log = [...cleaned, ...log.slice(to)]
    from = cleaned.length
    expect(lastValues(log)).toEqual(expected)
  }
  const keys = recordsOf(log).map(record => record.split(/[ =]/)[1])
  expect(new Set(keys).size).toBe(keys.length)
})

function randomLog(random: Random): Uint8Array[] {
  const log: Uint8Array[] = []
  let offset = 0
  for (let i = 0; i < 40; i++) {
    const entries = Array.from({ length: 1 + random.below(5) }, (): Entry => {
      return [`k${random.below(30)}`, random.chance(0.2) ? null : `${random.u32()}`]
    })
    log.push(batchOf(offset, entries, random.chance(0.3) ? 'gzip' : undefined))
    offset += entries.length
  }
  return log
}

function lastValues(log: readonly Uint8Array[]): Map<string | null, string | null> {
  const values = new Map<string | null, string | null>()
  for (const batch of log) {
    for (const { key, value } of readRecords(batch)) values.set(text(key), text(value))
  }
  return new Map([...values].sort())
}
