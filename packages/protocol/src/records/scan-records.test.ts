// The fast scan must never accept a batch that the full validation rejects.

import { type Random, seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { BatchBuilder } from './batch-builder.ts'
import { batchHeaderBytes, readBatchHeader } from './batch-header.ts'
import { scanRecords } from './scan-records.ts'
import { errorNameOf } from './testing/error-name.ts'
import { type RecordRules, validateRecords } from './validate.ts'

const nowMs = 1_700_000_000_000
const anything: RecordRules = {
  needsKeys: false,
  minTimestamp: Number.NEGATIVE_INFINITY,
  maxTimestamp: Number.POSITIVE_INFINITY,
  maxRecordBytes: Number.POSITIVE_INFINITY,
}

function randomBatch(random: Random, valueSizes: readonly number[]): Uint8Array {
  const builder = new BatchBuilder()
  const bytes = () => (random.chance(0.2) ? null : random.bytes(random.below(3)))
  for (let i = random.below(4); i >= 0; i--) {
    builder.append({
      key: bytes(),
      value: new Uint8Array(random.pick(valueSizes)),
      headers: Array.from({ length: random.below(3) }, () => ({ key: 'h', value: bytes() })),
      timestamp: nowMs + random.pick([-1, 1]) * random.below(2 ** random.below(27)),
    })
  }
  return builder.build()
}

function scan(batch: Uint8Array, rules: RecordRules) {
  return scanRecords(batch.subarray(batchHeaderBytes), readBatchHeader(batch), rules)
}

test('the scan accepts ordinary batches, with length varints of one to four bytes', () => {
  const random = seededRandom('ordinary')
  for (let round = 0; round < 100; round++) {
    const batch = randomBatch(random, [0, 63, 64, 8_191, 8_192, 1_048_576])
    expect(scan(batch, anything)).toBe(readBatchHeader(batch).maxTimestamp)
  }
})

test('a mutated batch that the scan accepts is valid, with the same max timestamp', () => {
  const random = seededRandom('changed')
  const strict = { needsKeys: true, minTimestamp: nowMs - 1e6, maxTimestamp: nowMs + 1e6 }
  let accepted = 0
  for (let round = 0; round < 30_000; round++) {
    const batch = randomBatch(random, [0, 1, 2])
    const records = batch.subarray(batchHeaderBytes)
    for (let i = random.below(3); i > 0; i--) {
      records[random.below(records.length)] = random.pick([0, 1, 2, 3, 4, 0x7f, 0x80, 0x81, 0xff])
    }
    const rules = random.chance(0.7) ? anything : { ...strict, maxRecordBytes: 20 }
    const maxTimestamp = scan(batch, rules)
    if (maxTimestamp === undefined) continue
    accepted += 1
    const error = errorNameOf(() => {
      const verdict = validateRecords(batch, readBatchHeader(batch), records, rules)
      expect(verdict).toEqual({ kind: 'valid', maxTimestamp })
    })
    expect(error).toBeUndefined()
  }
  expect(accepted).toBeGreaterThan(5_000)
  expect(accepted).toBeLessThan(25_000)
})
