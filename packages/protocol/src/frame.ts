// Message framing: a 4-byte length, a header and a body. Encoding produces a list of chunks ready
// for a socket. Decoding extracts frames, without the length prefix, from a stream of chunks.

import { Buffer } from 'node:buffer'
import { assert, type BufferPool, int32At, release, retain } from '@klamm/base'
import { codecOf } from './compile.ts'
import { DecodeError } from './decode-error.ts'
import { readResponseHeader, writeRequestHeader, writeResponseHeader } from './header.ts'
import { defaultMaxFrameBytes, maxListedItems } from './limits.ts'
import { Reader } from './reader.ts'
import type { ApiSchema, RequestOf, ResponseOf } from './schema.ts'
import { Writer } from './writer.ts'

/**
 * Decodes the body of a request frame. Byte strings and records in the result are not copied: they
 * share the frame's memory. Trailing bytes are ignored, as in Kafka. Throws DecodeError if the body
 * is malformed or its arrays exceed `maxListedItems`.
 */
export function decodeRequest<S extends ApiSchema>(
  schema: S,
  version: number,
  frame: Uint8Array,
  bodyOffset: number,
): RequestOf<S> {
  const codec = codecOf(schema.request, version, isFlexibleVersion(schema, version))
  const reader = new Reader(frame, bodyOffset, frame.byteLength, maxListedItems)
  return read(schema, 'request', version, () => codec.read(reader))
}

/** Encodes a response frame with its length prefix. Large byte strings are not copied. */
export function encodeResponse<S extends ApiSchema>(
  schema: S,
  version: number,
  correlationId: number,
  body: ResponseOf<S>,
): Uint8Array[] {
  const codec = codecOf(schema.response, version, isFlexibleVersion(schema, version))
  const writer = new Writer()
  writer.int32(0)
  writeResponseHeader(writer, schema, version, correlationId)
  codec.write(writer, body)
  return writer.finishFrame()
}

/** Encodes a request frame with its length prefix. Large byte strings are not copied. */
export function encodeRequest<S extends ApiSchema>(
  schema: S,
  version: number,
  correlationId: number,
  clientId: string | null,
  body: RequestOf<S>,
): Uint8Array[] {
  const codec = codecOf(schema.request, version, isFlexibleVersion(schema, version))
  const writer = new Writer()
  writer.int32(0)
  writeRequestHeader(writer, schema, version, correlationId, clientId)
  codec.write(writer, body)
  return writer.finishFrame()
}

/**
 * Decodes the header and body of a response frame that has no length prefix. Throws DecodeError.
 */
export function decodeResponse<S extends ApiSchema>(
  schema: S,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly body: ResponseOf<S> } {
  const codec = codecOf(schema.response, version, isFlexibleVersion(schema, version))
  return read(schema, 'response', version, () => {
    const reader = new Reader(frame)
    const correlationId = readResponseHeader(reader, schema, version)
    return { correlationId, body: codec.read(reader) }
  })
}

function isFlexibleVersion(schema: ApiSchema, version: number): boolean {
  const [first, last] = schema.versions
  assert(version >= first && version <= last, 'unsupported API version for this schema', () => {
    return `${schema.name} v${version}`
  })
  return version >= schema.flexibleSince
}

/** Runs `decode`, adding the API name and version to any DecodeError. */
function read<T>(schema: ApiSchema, what: string, version: number, decode: () => T): T {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    throw error.within(`${schema.name} ${what} v${version}`)
  }
}

export interface FrameReaderOptions {
  /** Maximum frame size, excluding the length prefix. */
  readonly maxFrameBytes?: number
  /** With a pool, or with chunks from one, the caller owns each frame and must release it. */
  readonly buffers?: BufferPool | undefined
}

/** Chunks smaller than this are coalesced, to avoid keeping one object per tiny chunk. */
const smallChunkBytes = 4096
const coalescingBufferBytes = 16 * 1024

/**
 * The maximum number of bytes that `room()` allocates for a frame before the frame's data has
 * arrived. This is enough for one consumer's Fetch response. A larger buffer is allocated only
 * after this many bytes have actually been received.
 */
const maxPreallocatedBytes = 32 * 1024 * 1024

/**
 * Splits a byte stream into length-prefixed frames. Call `push` with each received chunk, then call
 * `next` until it returns undefined. A frame that lies within one chunk is returned without being
 * copied.
 *
 * A peer cannot make the reader allocate memory just by declaring a large frame, unless the caller
 * uses `room()`.
 *
 * Invariant: the first `#coalescedBytes` bytes of `#coalescingBuffer` are never overwritten,
 * because returned frames may share that memory.
 */
export class FrameReader {
  /** Maximum frame size, excluding the length prefix. */
  maxFrameBytes: number
  readonly #buffers: BufferPool | undefined
  /**
   * Received chunks not yet returned as frames. The first starts at `#headOffset`. Each has a
   * reference to its buffer, and `#coalescingBuffer` has one more.
   */
  #chunks: Uint8Array[] = []
  #headOffset = 0
  #bufferedBytes = 0
  /** The size of the next frame once its length prefix was read; -1 until then. */
  #frameBytes = -1
  /**
   * Small chunks are copied into this buffer, one after another. `#coalescedBytes` is the position
   * at which the next chunk goes.
   *
   * Invariant: if this buffer exists and `#chunks` is not empty, the last chunk is a slice of this
   * buffer and ends at that position.
   */
  #coalescingBuffer: Uint8Array | undefined
  #coalescedBytes = 0
  /**
   * True once `room()` has been called. From then on, the socket may write received bytes straight
   * into `#coalescingBuffer`, and `push` must recognize those bytes instead of copying them again.
   */
  #usesDirectReads = false

  constructor(options: FrameReaderOptions = {}) {
    this.maxFrameBytes = options.maxFrameBytes ?? defaultMaxFrameBytes
    this.#buffers = options.buffers
  }

  /** Bytes received but not yet returned as a frame. */
  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  /** The size of the frame that `hasNext` found incomplete, or 0 if there is none. */
  get awaitedBytes(): number {
    return this.#missingBytes > 0 ? this.#frameBytes : 0
  }

  /**
   * Returns free space into which the socket can write received bytes directly. Pass the written
   * part to `push`, which then does not need to copy it.
   *
   * Call `room()` only after `next` has returned undefined. By then the reader has parsed any
   * available length prefix, so it can provide enough space to receive a large frame in few reads.
   */
  room(): Uint8Array {
    this.#usesDirectReads = true
    let block = this.#coalescingBuffer
    let neededBytes = this.#frameBytes < 0 ? smallChunkBytes : Math.max(1, this.#missingBytes)
    // A huge frame is received into a series of growing buffers, so the rest of the frame often
    // does not fit into the current buffer. Keep using such a buffer while it has even one free
    // byte. Otherwise every read would allocate a new buffer and copy the data.
    if (block !== undefined && block.length >= maxPreallocatedBytes) neededBytes = 1
    if (block === undefined || block.length - this.#coalescedBytes < neededBytes) {
      block = this.#moveToNewBuffer()
    }
    return block.subarray(this.#coalescedBytes)
  }

  /** Adds a received chunk, which the caller must not modify afterwards. */
  push(chunk: Uint8Array): void {
    if (chunk.byteLength === 0) return
    this.#bufferedBytes += chunk.byteLength
    if (this.#isDirectRead(chunk)) this.#extendLastChunk(chunk.byteLength)
    else if (this.#chunks.length > 0 && chunk.byteLength < smallChunkBytes) this.#coalesce(chunk)
    else {
      this.#add(chunk)
      this.#coalesceInto(undefined)
    }
  }

  /** Whether the next frame is complete. Throws DecodeError if its declared size is invalid. */
  hasNext(): boolean {
    if (this.#frameBytes < 0) {
      if (this.#bufferedBytes < 4) return false
      const prefix = this.#take(4)
      const frameBytes = int32At(prefix, 0)
      release(prefix)
      this.#frameBytes = this.#checkedFrameSize(frameBytes)
    }
    return this.#missingBytes <= 0
  }

  /**
   * Returns the next frame without its length prefix, or undefined if the frame is incomplete.
   * Throws DecodeError if its declared size is invalid.
   */
  next(): Uint8Array | undefined {
    if (!this.hasNext()) return undefined
    const frame = this.#take(this.#frameBytes)
    this.#frameBytes = -1
    return frame
  }

  /** Releases the buffered bytes. Call this when no more input will arrive. */
  discard(): void {
    this.#bufferedBytes = 0
    this.#frameBytes = -1
    this.#drop(this.#chunks.length)
    this.#coalesceInto(undefined)
  }

  get #missingBytes(): number {
    return this.#frameBytes - this.#bufferedBytes
  }

  #checkedFrameSize(frameBytes: number): number {
    if (frameBytes < 0 || frameBytes > this.maxFrameBytes) {
      throw new DecodeError(
        `frame size must be 0 to ${this.maxFrameBytes} bytes, got ${frameBytes}`,
      )
    }
    return frameBytes
  }

  #isDirectRead(chunk: Uint8Array): boolean {
    const block = this.#coalescingBuffer
    if (!this.#usesDirectReads || block === undefined || chunk.buffer !== block.buffer) return false
    return chunk.byteOffset === block.byteOffset + this.#coalescedBytes
  }

  #allocate(byteLength: number): Uint8Array {
    return this.#buffers?.take(byteLength) ?? Buffer.allocUnsafeSlow(byteLength)
  }

  #add(chunk: Uint8Array): void {
    retain(chunk)
    this.#chunks.push(chunk)
  }

  /** Takes over the caller's reference to `block`. */
  #coalesceInto(block: Uint8Array | undefined): void {
    if (this.#coalescingBuffer !== undefined) release(this.#coalescingBuffer)
    this.#coalescingBuffer = block
  }

  /** Appends a small chunk to the unused part of the coalescing buffer. */
  #coalesce(chunk: Uint8Array): void {
    let block = this.#coalescingBuffer
    if (block === undefined || this.#coalescedBytes + chunk.byteLength > block.byteLength) {
      block = this.#allocate(coalescingBufferBytes)
      this.#coalesceInto(block)
      this.#coalescedBytes = 0
      this.#add(block.subarray(0, 0))
    }
    block.set(chunk, this.#coalescedBytes)
    this.#extendLastChunk(chunk.byteLength)
  }

  /**
   * Extends the last chunk by the next `byteLength` bytes of `#coalescingBuffer`. If there are no
   * chunks, those bytes become the first one.
   */
  #extendLastChunk(byteLength: number): void {
    const block = this.#coalescingBuffer as Uint8Array
    const last = this.#chunks.at(-1)
    const start = last === undefined ? this.#coalescedBytes : last.byteOffset - block.byteOffset
    this.#coalescedBytes += byteLength
    const extended = block.subarray(start, this.#coalescedBytes)
    if (last === undefined) this.#add(extended)
    else this.#chunks[this.#chunks.length - 1] = extended
  }

  /**
   * Moves the buffered bytes to the start of a new buffer, sized for the frame if its size is
   * known.
   */
  #moveToNewBuffer(): Uint8Array {
    const bytes = this.#bufferedBytes
    const neededBytes = this.#missingBytes > 0 ? this.#frameBytes : bytes + smallChunkBytes
    const allowedBytes = Math.max(maxPreallocatedBytes, 2 * bytes)
    const size = Math.max(coalescingBufferBytes, Math.min(neededBytes, allowedBytes))
    const block = this.#allocate(size)
    if (bytes > 0) {
      this.#copyTo(block, bytes)
      this.#add(block.subarray(0, bytes))
    }
    this.#headOffset = 0
    this.#coalesceInto(block)
    this.#coalescedBytes = bytes
    return block
  }

  /** Removes and returns the first `byteLength` bytes, which must be buffered, and retains them. */
  #take(byteLength: number): Uint8Array {
    const head = this.#chunks[0]
    if (head === undefined || byteLength === 0) return new Uint8Array(0)
    this.#bufferedBytes -= byteLength
    const end = this.#headOffset + byteLength
    if (end <= head.byteLength) {
      const taken = head.subarray(this.#headOffset, end)
      retain(taken)
      if (end < head.byteLength) this.#headOffset = end
      else this.#drop(1)
      return taken
    }
    const joined = this.#allocate(byteLength)
    this.#copyTo(joined, byteLength)
    return joined
  }

  /**
   * Copies the first `byteLength` buffered bytes into `target` and removes them from the reader.
   * They may span several chunks.
   */
  #copyTo(target: Uint8Array, byteLength: number): void {
    let filled = 0
    let used = 0
    let offset = this.#headOffset
    for (const chunk of this.#chunks) {
      const rest = chunk.subarray(offset, offset + byteLength - filled)
      target.set(rest, filled)
      filled += rest.byteLength
      offset += rest.byteLength
      if (offset < chunk.byteLength) break
      offset = 0
      used += 1
      if (filled === byteLength) break
    }
    this.#drop(used)
    this.#headOffset = offset
  }

  /** Removes the first `count` chunks. */
  #drop(count: number): void {
    this.#headOffset = 0
    for (let i = 0; i < count; i++) release(this.#chunks[i] as Uint8Array)
    if (count < this.#chunks.length) {
      this.#chunks.splice(0, count)
      return
    }
    this.#chunks = []
    const isLeft = this.#usesDirectReads && this.#coalescedBytes !== this.#coalescingBuffer?.length
    if (!isLeft) this.#coalesceInto(undefined)
  }
}
