// Encodes and decodes the records that the share coordinator writes to its internal topic. Also
// encodes and decodes the offset ranges inside those records.

import { assert, concatBytes, present } from '@klamm/base'
import {
  Reader,
  readBatchHeader,
  readRecords,
  shareStateRecordTypes as types,
  Writer,
} from '@klamm/protocol'
import type { ShardCodec } from '../runtime/shard-driver.ts'
import type { ShareState, StateRange } from './core/share-state.ts'
import type { StateRecord } from './core/types.ts'

export const stateCodec: ShardCodec<StateRecord> = {
  encode(record) {
    if (record.kind === 'epoch') {
      return { key: types.epoch.encodeKey({}), value: types.epoch.encodeValue(record) }
    }
    const value = record.value === undefined ? null : types.partition.encodeValue(record.value)
    return { key: types.partition.encodeKey(record), value }
  },

  *decodeBatch(batch): Iterable<StateRecord> {
    for (const { key, value: bytes } of readRecords(batch, readBatchHeader(batch))) {
      if (key === null) continue
      const type = new Reader(key).int16()
      if (type === types.partition.type) {
        const value = bytes === null ? undefined : types.partition.decodeValue(bytes)
        yield { kind: 'partition', ...types.partition.decodeKey(key), value }
      } else if (type === types.epoch.type && bytes !== null) {
        yield { kind: 'epoch', ...types.epoch.decodeValue(bytes) }
      }
    }
  },
}

// Each offset range is encoded as its distance from the end of the previous range, its length minus
// 1, and a varint that holds the delivery state (2 bits), two flags and the delivery count. The
// flags indicate whether the varint is followed by the earliest redelivery time (`notBeforeMs`) and
// by an error text.
const deliveryStates = ['available', 'acknowledged', 'archiving', 'archived'] as const
const hasNotBefore = 4
const hasError = 8
const headBits = 4

/**
 * The length of an offset range, and the gap between two ranges, are normally written as unsigned
 * varints. If a value is at least `longMarker`, this marker is written instead, followed by the
 * value as an int64.
 */
const longMarker = 0xffff_ffff

/**
 * The maximum length of one error text, and of all error texts of a share partition together, in
 * UTF-16 code units.
 */
const maxErrorLength = 8 * 1024
const maxErrorsLength = 64 * 1024

export function encodeRanges({ startOffset, ranges }: ShareState): Uint8Array {
  const writer = new Writer(16 + 8 * ranges.length)
  let nextOffset = startOffset
  let errorsLength = 0
  for (const { firstOffset, lastOffset, state, deliveryCount, notBeforeMs, error } of ranges) {
    assert(nextOffset <= firstOffset && firstOffset <= lastOffset, 'offset ranges must be sorted')
    errorsLength += error?.length ?? 0
    const text = errorsLength <= maxErrorsLength ? error?.slice(0, maxErrorLength) : undefined
    const flags = (notBeforeMs > 0 ? hasNotBefore : 0) | (text === undefined ? 0 : hasError)
    putLength(writer, firstOffset - nextOffset)
    putLength(writer, lastOffset - firstOffset)
    writer.uvarint((deliveryCount << headBits) | flags | deliveryStates.indexOf(state))
    if (notBeforeMs > 0) writer.int64(Math.ceil(notBeforeMs))
    if (text !== undefined) writer.string(text, true)
    nextOffset = lastOffset + 1
  }
  return concatBytes(writer.finish())
}

export function decodeRanges(startOffset: number, bytes: Uint8Array): StateRange[] {
  const reader = new Reader(bytes)
  const ranges: StateRange[] = []
  for (let nextOffset = startOffset; reader.remaining > 0;) {
    const firstOffset = nextOffset + takeLength(reader)
    const lastOffset = firstOffset + takeLength(reader)
    const head = reader.uvarint()
    const state = present(deliveryStates[head & 3], 'every 2-bit value must be a delivery state')
    const notBeforeMs = head & hasNotBefore ? reader.int64() : 0
    const range = { firstOffset, lastOffset, state, deliveryCount: head >>> headBits, notBeforeMs }
    ranges.push(head & hasError ? { ...range, error: reader.utf8(reader.uvarint() - 1) } : range)
    nextOffset = lastOffset + 1
  }
  return ranges
}

function putLength(writer: Writer, length: number): void {
  writer.uvarint(Math.min(length, longMarker))
  if (length >= longMarker) writer.int64(length)
}

function takeLength(reader: Reader): number {
  const length = reader.uvarint()
  return length === longMarker ? reader.int64() : length
}
