// Reading frames from a stream that is split at arbitrary points, and decoding malformed messages.

import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { Fetch } from './apis/fetch.ts'
import { Heartbeat } from './apis/heartbeat.ts'
import { Metadata } from './apis/metadata.ts'
import { OffsetFetch } from './apis/offset-fetch.ts'
import { Produce } from './apis/produce.ts'
import { DecodeError } from './decode-error.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  FrameReader,
} from './frame.ts'
import { peekRequestHeader } from './header.ts'
import { maxListedItems, numbersPerItem } from './limits.ts'
import { defaultsOf, zeroUuid } from './schema.ts'
import { bytesOf, hexOf } from './testing/golden.ts'

function framed(payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(4 + payload.byteLength)
  new DataView(frame.buffer).setInt32(0, payload.byteLength)
  frame.set(payload, 4)
  return frame
}

function take(reader: FrameReader): Uint8Array[] {
  const frames: Uint8Array[] = []
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) frames.push(frame)
  return frames
}

test('returns whole frames in order, however the stream is split', () => {
  for (const pieces of [1, 3, 100, 5000, 70_000]) {
    const random = seededRandom(`pieces ${pieces}`)
    const sent = [0, 1, 3, 4, 100, 4096, 20_000, 0, 60_000, 7].map(n => random.bytes(n))
    const stream = Buffer.concat(sent.map(framed))
    const reader = new FrameReader()
    const received: Uint8Array[] = []
    for (let at = 0; at < stream.byteLength;) {
      const chunk = new Uint8Array(stream.subarray(at, at + 1 + random.below(pieces)))
      at += chunk.byteLength
      reader.push(chunk)
      received.push(...take(reader))
    }
    expect(received.map(frame => hexOf([frame]))).toEqual(sent.map(frame => hexOf([frame])))
    expect(reader.bufferedBytes).toBe(0)
  }
})

test('returns the same frames if the bytes are read directly into room()', () => {
  for (const pieces of [1, 100, 5000, 1_000_000]) {
    const random = seededRandom(`room ${pieces}`)
    const sent = [0, 1, 3, 4, 100, 4096, 20_000, 0, 60_000, 16_384, 7, 300_000, 9, 12_288]
    const stream = Buffer.concat(sent.map(n => framed(random.bytes(n))))
    const reader = new FrameReader()
    const received: Uint8Array[] = []
    for (let at = 0; at < stream.byteLength;) {
      const room = reader.room()
      const filled = Math.min(1 + random.below(pieces), room.length, stream.byteLength - at)
      room.set(stream.subarray(at, at + filled))
      at += filled
      reader.push(room.subarray(0, filled))
      received.push(...take(reader))
    }
    // Checked after everything has been read, to show that no frame was overwritten.
    expect(received.map(({ length }) => length)).toEqual(sent)
    expect(Buffer.concat(received.map(framed)).equals(stream)).toBe(true)
    expect(reader.bufferedBytes).toBe(0)
  }
})

test('a large frame is read directly into a dedicated buffer', () => {
  const reader = new FrameReader()
  const frame = new Uint8Array(1_000_000).fill(7)
  const stream = framed(frame)
  const first = reader.room()
  first.set(stream.subarray(0, first.length))
  reader.push(first)
  expect(reader.next()).toBeUndefined()
  const rest = reader.room()
  expect(rest.length).toBe(stream.length - first.length)
  rest.set(stream.subarray(first.length))
  reader.push(rest)
  const read = reader.next()
  expect(read?.buffer).toBe(rest.buffer)
  expect(read?.buffer.byteLength).toBe(frame.length)
  expect(Buffer.compare(read ?? first, frame)).toBe(0)
})

test('a nearly complete large frame also gets a dedicated buffer, which is not reused', () => {
  const reader = new FrameReader()
  const stream = framed(new Uint8Array(1_000_000))
  reader.push(stream.subarray(0, -10))
  expect([reader.next(), reader.awaitedBytes]).toEqual([undefined, 1_000_000])
  const rest = reader.room()
  expect(rest.length).toBe(10)
  reader.push(rest)
  expect(reader.awaitedBytes).toBe(0)
  expect(reader.next()?.buffer).toBe(rest.buffer)
  expect(reader.room().buffer).not.toBe(rest.buffer)
})

test('the buffer for a frame with a huge declared size grows only as data arrives', () => {
  const reader = new FrameReader({ maxFrameBytes: 0x7fffffff })
  reader.push(Uint8Array.of(0x7f, 0xff, 0xff, 0xff))
  expect(reader.next()).toBeUndefined()
  const room = reader.room()
  expect(room.length).toBe(32 * 1024 * 1024)
  reader.push(room.subarray(0, 1))
  // The buffer is not reallocated for each chunk.
  expect(reader.room().buffer === room.buffer).toBe(true)
  reader.push(room.subarray(1))
  expect(reader.next()).toBeUndefined()
  expect(reader.room().length).toBe(room.length)
})

test('external chunks can be interleaved with chunks that were read into room()', () => {
  const reader = new FrameReader()
  const stream = Buffer.concat([framed(Uint8Array.of(1, 2, 3)), framed(Uint8Array.of(4, 5))])
  for (const [at, byte] of stream.entries()) {
    if (at % 2 === 0) reader.push(Uint8Array.of(byte))
    else {
      const room = reader.room()
      room[0] = byte
      reader.push(room.subarray(0, 1))
    }
  }
  expect(take(reader).map(frame => [...frame])).toEqual([
    [1, 2, 3],
    [4, 5],
  ])
})

test('a returned frame is not overwritten when more data arrives', () => {
  const reader = new FrameReader()
  const first = framed(Uint8Array.of(1, 2, 3))
  // Small chunks force the reader to copy them. The last one includes the start of the next frame.
  reader.push(first.slice(0, 2))
  reader.push(first.slice(2, 5))
  reader.push(Uint8Array.of(...first.slice(5), 0, 0))
  const frame = reader.next()
  reader.push(Uint8Array.of(0, 2))
  reader.push(Uint8Array.of(8, 9))
  expect(frame).toEqual(Buffer.from([1, 2, 3]))
  expect(reader.next()).toEqual(Buffer.from([8, 9]))
})

test('a frame within a single chunk is returned as a view of that chunk', () => {
  const chunk = new Uint8Array([...framed(Uint8Array.of(1)), ...framed(Uint8Array.of(2, 3))])
  const reader = new FrameReader()
  reader.push(chunk)
  const frames = take(reader)
  expect(frames).toEqual([Uint8Array.of(1), Uint8Array.of(2, 3)])
  for (const frame of frames) expect(frame.buffer).toBe(chunk.buffer)
})

test('discard() drops a partial frame, and the next chunk starts a new frame', () => {
  const reader = new FrameReader()
  const [first, second] = [framed(new Uint8Array(9_000)), framed(Uint8Array.of(1, 2, 3))]
  for (const end of [3, 100, 9_000]) {
    reader.push(first.subarray(0, end))
    expect(reader.next()).toBeUndefined()
    reader.discard()
    expect(reader.bufferedBytes).toBe(0)
    reader.push(second)
    expect(take(reader)).toEqual([Uint8Array.of(1, 2, 3)])
  }
})

test('a length prefix alone does not allocate memory for the frame', () => {
  const reader = new FrameReader({ maxFrameBytes: 0x7fffffff })
  reader.push(Uint8Array.of(0x7f, 0xff, 0xff, 0xff))
  const before = process.memoryUsage().arrayBuffers
  expect(reader.next()).toBeUndefined()
  reader.push(new Uint8Array(10))
  expect(reader.next()).toBeUndefined()
  expect(reader.bufferedBytes).toBe(10)
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 ** 20)
})

test('a length that is negative or beyond the limit is a DecodeError', () => {
  const limited = (hex: string): FrameReader => {
    const reader = new FrameReader({ maxFrameBytes: 16 })
    reader.push(bytesOf(hex))
    return reader
  }
  expect(limited(`00000010 ${'00'.repeat(16)}`).next()).toHaveLength(16)
  expect(() => limited('00000011').next()).toThrow('frame size must be 0 to 16 bytes, got 17')
  expect(() => limited('ffffffff').next()).toThrow(DecodeError)
  expect(() => limited('80000000').next()).toThrow(DecodeError)
  // A TLS ClientHello and an HTTP request, sent to the wrong port.
  expect(() => limited('16030102').next()).toThrow(DecodeError)
  expect(() => limited('"GET "').next()).toThrow(DecodeError)
})

test('large record chunks are encoded by reference, and decoded as a single view', () => {
  const chunks = [new Uint8Array(5000).fill(1), new Uint8Array(3).fill(2), new Uint8Array(4096)]
  const partition = { ...produceRequest(chunks) }
  const sent = encodeRequest(Produce, 9, 1, null, partition)
  expect(sent).toContain(chunks[0])
  expect(sent).toContain(chunks[2])
  const frame = new Uint8Array(Buffer.concat(sent).subarray(4))
  const { bodyOffset } = peekRequestHeader(frame)
  const records = decodeRequest(Produce, 9, frame, bodyOffset).topicData[0]?.partitionData[0]
    ?.records
  expect(records).toHaveLength(1)
  expect(hexOf(records ?? [])).toBe(hexOf(chunks))
  expect(records?.[0]?.buffer).toBe(frame.buffer)
})

test('empty records decode to an empty array, and null records to null', () => {
  for (const records of [[], null]) {
    const frame = Buffer.concat(encodeRequest(Produce, 9, 1, null, produceRequest(records)))
    const { bodyOffset } = peekRequestHeader(frame.subarray(4))
    const read = decodeRequest(Produce, 9, frame.subarray(4), bodyOffset)
    expect(read.topicData[0]?.partitionData[0]?.records).toEqual(records)
  }
})

function produceRequest(records: readonly Uint8Array[] | null) {
  return {
    ...defaultsOf(Produce.request),
    topicData: [{ name: 't', topicId: zeroUuid, partitionData: [{ index: 0, records }] }],
  }
}

test('an error names the message, the field and the byte offset', () => {
  const frame = bytesOf('00000001 00000000 00000001 0001 "t" 00000002 00000003 ffff')
  expect(() => decodeResponse(Fetch, 4, frame)).toThrow(
    'Fetch response v4.responses[0].partitions: array of 2 elements exceeds the remaining 6 bytes at byte 15',
  )
  const cut = bytesOf('0000002a 00000009 00')
  expect(() => decodeResponse(Heartbeat, 1, cut)).toThrow(
    'Heartbeat response v1.errorCode: expected 2 bytes, only 1 left at byte 8',
  )
})

test('rejects a request that would decode to many times its own size', () => {
  const decoded = (count: number) => {
    const topics = Array.from({ length: count }, () => ({ topicId: zeroUuid, name: '' }))
    const request = { ...defaultsOf(Metadata.request), topics }
    const frame = Buffer.concat(encodeRequest(Metadata, 1, 1, null, request)).subarray(4)
    return decodeRequest(Metadata, 1, frame, peekRequestHeader(frame).bodyOffset)
  }
  expect(decoded(maxListedItems).topics).toHaveLength(maxListedItems)
  expect(() => decoded(maxListedItems + 1)).toThrow('topics: too many array elements')
})

test('arrays of numbers are also limited, because they expand in the response', () => {
  const decoded = (count: number) => {
    const topics = [{ name: 't', partitionIndexes: Array.from({ length: count }, () => 0) }]
    const request = { ...defaultsOf(OffsetFetch.request), topics }
    const frame = Buffer.concat(encodeRequest(OffsetFetch, 1, 1, null, request)).subarray(4)
    return decodeRequest(OffsetFetch, 1, frame, peekRequestHeader(frame).bodyOffset)
  }
  const most = (maxListedItems - 1) * numbersPerItem
  expect(decoded(most).topics?.[0]?.partitionIndexes).toHaveLength(most)
  expect(() => decoded(most + 1)).toThrow('partitionIndexes: too many array elements')
})

test('trailing bytes after the body are ignored', () => {
  const frame = bytesOf('0000002a 00000009 0000 ffff')
  expect(decodeResponse(Heartbeat, 1, frame).body).toEqual({ throttleTimeMs: 9, errorCode: 0 })
})

test('throws if the caller passes a version that the schema does not cover', () => {
  const body = { throttleTimeMs: 0, errorCode: 0 }
  expect(() => encodeResponse(Heartbeat, 5, 1, body)).toThrow('Heartbeat v5')
  expect(() => decodeRequest(Fetch, 3, new Uint8Array(100), 0)).toThrow('Fetch v3')
})
