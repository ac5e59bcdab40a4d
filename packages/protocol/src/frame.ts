// Whole messages as frames: a 4-byte length, a header, a body. What is written is a list of chunks
// ready for a socket; what is read are the frames inside a stream of chunks, without the length.

import { Buffer } from 'node:buffer'
import { assert, int32At } from '@klamm/base'
import { codecOf } from './compile.ts'
import { DecodeError } from './decode-error.ts'
import { readResponseHeader, writeRequestHeader, writeResponseHeader } from './header.ts'
import { defaultMaxFrameBytes, maxListedItems } from './limits.ts'
import { Reader } from './reader.ts'
import type { ApiSchema, RequestOf, ResponseOf } from './schema.ts'
import { Writer } from './writer.ts'

/**
 * The body of a request frame. Byte strings and records are views of the frame. Bytes after the
 * body are passed over, as Kafka does. Throws DecodeError, also when lists have more than
 * `maxListedItems`.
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

/** A response frame with its length prefix. Large byte strings are passed on, not copied. */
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

/** A request frame with its length prefix. Large byte strings are passed on, not copied. */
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

/** Header and body of a response frame (without length prefix). Throws DecodeError. */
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
  assert(version >= first && version <= last, 'the version is one of the table', () => {
    return `${schema.name} v${version}`
  })
  return version >= schema.flexibleSince
}

/** Runs `decode`; a DecodeError says which message it was. */
function read<T>(schema: ApiSchema, what: string, version: number, decode: () => T): T {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    throw error.within(`${schema.name} ${what} v${version}`)
  }
}

export interface FrameReaderOptions {
  /** A frame may have this many bytes, without its length prefix. */
  readonly maxFrameBytes?: number
}

/** Chunks smaller than this are gathered, so that many tiny ones do not cost an object each. */
const smallChunkBytes = 4096
const gatheringBytes = 16 * 1024

/**
 * A frame that is read to where it belongs has memory for so much of it before the bytes are there:
 * what a consumer asks for in one go. For more, that much has to have come.
 */
const believedBytes = 32 * 1024 * 1024

/**
 * Cuts a stream of chunks into frames: `push` what arrives, then take frames with `next` until it
 * has none. A frame that lies in one chunk is a view of it. What is held is what was received: the
 * length a peer claims allocates nothing before the bytes are there, unless `room` is asked for.
 *
 * Always true: `#gathering` is our own memory, filled up to `#gatheredBytes`; what lies before is
 * never written again, for frames show it.
 */
export class FrameReader {
  /** A frame may have this many bytes, without its length prefix. */
  maxFrameBytes: number
  /** Received and not yet handed out, in order; the first from `#headOffset` on. */
  #chunks: Uint8Array[] = []
  #headOffset = 0
  #bufferedBytes = 0
  /** Size of the frame at the front when its prefix was read; -1 before. */
  #frameBytes = -1
  /** The last chunk, if there is one, ends where this is filled to. */
  #gathering: Buffer | undefined
  #gatheredBytes = 0
  /** `room` is asked for: what is left of `#gathering` is kept for it. */
  #givesRoom = false

  constructor(options: FrameReaderOptions = {}) {
    this.maxFrameBytes = options.maxFrameBytes ?? defaultMaxFrameBytes
  }

  /** Bytes received that no frame was made of yet. */
  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  /** Size of the frame that `hasNext` has found not to be whole; 0: there is none, so far. */
  get awaitedBytes(): number {
    return this.#missingBytes > 0 ? this.#frameBytes : 0
  }

  /**
   * Memory for the next bytes, for who can read to where it likes: `push` takes the part that was
   * filled, from the beginning on, without copying it. To be called when `next` has no more; then a
   * large frame arrives in memory of its own, in few pieces.
   */
  room(): Uint8Array {
    this.#givesRoom = true
    let block = this.#gathering
    let neededBytes = this.#frameBytes < 0 ? smallChunkBytes : Math.max(1, this.#missingBytes)
    // Such a one is as large as it may be so far: it is filled before all is moved to a larger one.
    if (block !== undefined && block.length >= believedBytes) neededBytes = 1
    if (block === undefined || block.length - this.#gatheredBytes < neededBytes) {
      block = this.#newBlock()
    }
    return block.subarray(this.#gatheredBytes)
  }

  /** Takes what arrived. The chunk must not change afterwards. */
  push(chunk: Uint8Array): void {
    if (chunk.byteLength === 0) return
    this.#bufferedBytes += chunk.byteLength
    if (this.#isFromRoom(chunk)) this.#filled(chunk.byteLength)
    else if (this.#chunks.length > 0 && chunk.byteLength < smallChunkBytes) this.#gather(chunk)
    else {
      this.#chunks.push(chunk)
      this.#gathering = undefined
    }
  }

  /** Whether the next frame is whole. Throws DecodeError. */
  hasNext(): boolean {
    if (this.#frameBytes < 0) {
      if (this.#bufferedBytes < 4) return false
      this.#frameBytes = this.#checked(int32At(this.#take(4), 0))
    }
    return this.#missingBytes <= 0
  }

  /** The next whole frame, without its length; undefined until more arrives. Throws DecodeError. */
  next(): Uint8Array | undefined {
    if (!this.hasNext()) return undefined
    const frame = this.#take(this.#frameBytes)
    this.#frameBytes = -1
    return frame
  }

  /** Lets go of what was received and not handed out: there will be no more of it. */
  discard(): void {
    this.#bufferedBytes = 0
    this.#frameBytes = -1
    this.#drop(this.#chunks.length)
    this.#gathering = undefined
  }

  get #missingBytes(): number {
    return this.#frameBytes - this.#bufferedBytes
  }

  #checked(frameBytes: number): number {
    if (frameBytes < 0 || frameBytes > this.maxFrameBytes) {
      throw new DecodeError(`frame of ${frameBytes} bytes, ${this.maxFrameBytes} are accepted`)
    }
    return frameBytes
  }

  #isFromRoom(chunk: Uint8Array): boolean {
    const block = this.#gathering
    if (!this.#givesRoom || block === undefined || chunk.buffer !== block.buffer) return false
    return chunk.byteOffset === block.byteOffset + this.#gatheredBytes
  }

  /** Copies a small chunk behind the last one, into memory that no frame shows yet. */
  #gather(chunk: Uint8Array): void {
    let block = this.#gathering
    if (block === undefined || this.#gatheredBytes + chunk.byteLength > block.byteLength) {
      block = Buffer.allocUnsafeSlow(gatheringBytes)
      this.#gathering = block
      this.#gatheredBytes = 0
      this.#chunks.push(block.subarray(0, 0))
    }
    block.set(chunk, this.#gatheredBytes)
    this.#filled(chunk.byteLength)
  }

  /** So many bytes more of `#gathering` are the last chunk, or its end. */
  #filled(byteLength: number): void {
    const block = this.#gathering as Buffer
    const last = this.#chunks.at(-1)
    const start = last === undefined ? this.#gatheredBytes : last.byteOffset - block.byteOffset
    this.#gatheredBytes += byteLength
    this.#chunks[Math.max(0, this.#chunks.length - 1)] = block.subarray(start, this.#gatheredBytes)
  }

  /** Moves what is there to the beginning of new memory: that of the frame when it is known. */
  #newBlock(): Buffer {
    const bytes = this.#bufferedBytes
    const neededBytes = this.#missingBytes > 0 ? this.#frameBytes : bytes + smallChunkBytes
    const allowedBytes = Math.max(believedBytes, 2 * bytes)
    const size = Math.max(gatheringBytes, Math.min(neededBytes, allowedBytes))
    const block = Buffer.allocUnsafeSlow(size)
    if (bytes > 0) {
      this.#copyTo(block, bytes)
      this.#chunks = [block.subarray(0, bytes)]
    }
    this.#headOffset = 0
    this.#gathering = block
    this.#gatheredBytes = bytes
    return block
  }

  /** Removes bytes from the front, of which there are enough. */
  #take(byteLength: number): Uint8Array {
    const head = this.#chunks[0]
    if (head === undefined || byteLength === 0) return new Uint8Array(0)
    this.#bufferedBytes -= byteLength
    const end = this.#headOffset + byteLength
    if (end < head.byteLength) {
      const taken = head.subarray(this.#headOffset, end)
      this.#headOffset = end
      return taken
    }
    if (end === head.byteLength) {
      const taken = head.subarray(this.#headOffset)
      this.#drop(1)
      return taken
    }
    const joined = Buffer.allocUnsafeSlow(byteLength)
    this.#copyTo(joined, byteLength)
    return joined
  }

  /** Copies bytes from the front, which may lie in more than one chunk, and removes them. */
  #copyTo(target: Buffer, byteLength: number): void {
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

  /** Forgets whole chunks at the front. */
  #drop(count: number): void {
    this.#headOffset = 0
    if (count < this.#chunks.length) {
      this.#chunks.splice(0, count)
      return
    }
    this.#chunks = []
    const isLeft = this.#givesRoom && this.#gatheredBytes !== this.#gathering?.length
    if (!isLeft) this.#gathering = undefined
  }
}
