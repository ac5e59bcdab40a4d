import { batchAttribute as attribute, type BatchHeader } from '@klamm/protocol/batch-header'
import { expect, test } from 'vitest'
import { type AppendContext, type AppendRules, validateAppend } from './append-validator.ts'

const now = 1_700_000_000_000

const header: BatchHeader = {
  baseOffset: 0,
  sizeInBytes: 200,
  batchLength: 188,
  crc: 0,
  partitionLeaderEpoch: -1,
  magic: 2,
  attributes: 0,
  lastOffsetDelta: 2,
  baseTimestamp: now,
  maxTimestamp: now,
  producerId: -1,
  producerEpoch: -1,
  baseSequence: -1,
  recordCount: 3,
}

const idempotent = { producerId: 7, producerEpoch: 0, baseSequence: 0 }

const rules: AppendRules = {
  maxMessageBytes: 1000,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  messageTimestampAfterMaxMs: 3_600_000,
  compressionType: 'producer',
  isCompacted: false,
  validatesRecords: true,
  maxDecompressedMessageBytes: 5_000,
}

function verdict(
  change: Partial<BatchHeader> = {},
  ruleChange: Partial<AppendRules> = {},
  contextChange: Partial<AppendContext> = {},
) {
  return validateAppend([{ ...header, ...change }], {
    rules: { ...rules, ...ruleChange },
    origin: 'client',
    wallMs: now,
    zstdIsAllowed: true,
    ...contextChange,
  })
}

test('the records of a batch are validated by default', () => {
  expect(verdict({ attributes: 1 })).toMatchObject({
    kind: 'accepted',
    validation: { needsKeys: false, maxTimestamp: now + 3_600_000, maxRecordBytes: 5_000 },
  })
  expect(verdict(idempotent).kind).toBe('accepted')
})

test('requires exactly one batch per partition in a request', () => {
  const context: AppendContext = {
    rules,
    origin: 'client',
    wallMs: now,
    zstdIsAllowed: true,
  }
  expect(validateAppend([], context)).toMatchObject({ error: 'INVALID_RECORD' })
  expect(validateAppend([header, header], context)).toMatchObject({ error: 'INVALID_RECORD' })
})

test.each([
  ['an old format', { magic: 1 }, 'INVALID_RECORD'],
  ['no records', { recordCount: 0, lastOffsetDelta: -1 }, 'INVALID_RECORD'],
  ['a negative count', { recordCount: -1, lastOffsetDelta: -2 }, 'INVALID_RECORD'],
  ['offsets that do not match the count', { lastOffsetDelta: 3 }, 'INVALID_RECORD'],
  [
    'more records than its bytes can hold',
    { recordCount: 1000, lastOffsetDelta: 999 },
    'INVALID_RECORD',
  ],
  ['too many bytes', { sizeInBytes: 1001 }, 'MESSAGE_TOO_LARGE'],
  ['control records', { attributes: attribute.control }, 'INVALID_RECORD'],
  ['a delete horizon', { attributes: attribute.deleteHorizon }, 'INVALID_RECORD'],
  ['a transaction without a producer', { attributes: attribute.transactional }, 'INVALID_RECORD'],
  ['a producer id that does not exist', { producerId: -2 }, 'INVALID_RECORD'],
  ['no producer epoch', { ...idempotent, producerEpoch: -1 }, 'INVALID_RECORD'],
  ['no sequence', { ...idempotent, baseSequence: -1 }, 'INVALID_RECORD'],
  ['an unknown compression', { attributes: 5 }, 'UNSUPPORTED_COMPRESSION_TYPE'],
  [
    'more records than gzip can hold',
    { attributes: 1, recordCount: 1e5, lastOffsetDelta: 1e5 - 1 },
    'INVALID_RECORD',
  ],
] as const)('a client must not send %s', (_what, change, error) => {
  expect(verdict(change)).toMatchObject({ kind: 'rejected', error })
})

test('limits are inclusive', () => {
  expect(verdict({ sizeInBytes: 1000 }).kind).toBe('accepted')
})

test('a compressed batch may hold more records than bytes', () => {
  const compressed = { attributes: 4, recordCount: 1000, lastOffsetDelta: 999 }
  expect(verdict(compressed).kind).toBe('accepted')
})

test('rejects zstd if the request version does not support it', () => {
  const error = 'UNSUPPORTED_COMPRESSION_TYPE'
  expect(verdict({ attributes: 4 }, {}, { zstdIsAllowed: false })).toMatchObject({ error })
})

test('max.message.bytes applies to clients, but not to appends by a coordinator', () => {
  const change = { sizeInBytes: 1001 }
  expect(verdict(change)).toMatchObject({ error: 'MESSAGE_TOO_LARGE' })
  expect(verdict(change, {}, { origin: 'coordinator' }).kind).toBe('accepted')
})

test('a coordinator may write control batches, and transactional batches without sequences', () => {
  const origin = 'coordinator' as const
  expect(verdict({ attributes: attribute.control }, {}, { origin }).kind).toBe('accepted')
  const offsets = { ...idempotent, baseSequence: -1, attributes: attribute.transactional }
  expect(verdict(offsets, {}, { origin }).kind).toBe('accepted')
})

const trusting = { validatesRecords: false }

test('without validation the records of an ordinary batch are not read', () => {
  const trusted = { kind: 'accepted', validation: undefined }
  for (const maxTimestamp of [now - 3_600_000, now + 3_600_000]) {
    expect(verdict({ maxTimestamp }, trusting)).toEqual(trusted)
  }
  const stamping = { ...trusting, messageTimestampType: 'LogAppendTime' } as const
  expect(verdict({ baseTimestamp: 5, maxTimestamp: now * 2 }, stamping)).toEqual(trusted)
})

test.each([
  ['no max timestamp', { maxTimestamp: -1 }, {}],
  ['an old max timestamp', { maxTimestamp: now - 3_600_001 }, {}],
  ['a max timestamp out of range', { maxTimestamp: now + 3_600_001 }, {}],
  ['a limit for old timestamps', {}, { messageTimestampBeforeMaxMs: 1000 }],
  ['a compacted topic', {}, { isCompacted: true }],
])('with %s the records are validated although validation is off', (_what, change, ruleChange) => {
  expect(verdict(change, { ...trusting, ...ruleChange })).toMatchObject({
    validation: expect.any(Object),
  })
})

test.each([
  ['producer', 4, undefined],
  ['zstd', 4, undefined],
  ['uncompressed', 0, undefined],
  ['uncompressed', 4, 'none'],
  ['lz4', 4, 'lz4'],
  ['gzip', 0, 'gzip'],
] as const)(
  'decides whether to recompress for compression.type=%s and a batch with codec %i',
  (compressionType, codec, wanted) => {
    const result = verdict({ attributes: codec }, { ...trusting, compressionType })
    expect(result).toMatchObject({
      validation: wanted === undefined ? undefined : { recompressTo: wanted },
    })
  },
)
