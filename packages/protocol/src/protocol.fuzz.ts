// Checks that any input decodes to a message or throws DecodeError, never another error, and never
// uses much more memory than its own size. The unit test runs a bounded number of iterations; `node
// packages/protocol/src/protocol.fuzz.ts [seed] [seconds]` runs for the given time.

import { performance } from 'node:perf_hooks'
import { pathToFileURL } from 'node:url'
import { type Random, seededRandom } from '@klamm/base'
import { apiSchemas } from './apis/index.ts'
import { ConsumerProtocolAssignment } from './consumer-protocol/assignment.ts'
import { ConsumerProtocolSubscription } from './consumer-protocol/subscription.ts'
import {
  decodeCoordinatorKey,
  decodeGroupMetadataValue,
  decodeOffsetCommitValue,
} from './coordinator-records.ts'
import { DecodeError } from './decode-error.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  FrameReader,
} from './frame.ts'
import { peekRequestHeader } from './header.ts'
import type { ApiSchema } from './schema.ts'
import { randomMessage } from './testing/random-message.ts'
import { decodeVersioned } from './versioned.ts'

export interface FuzzCounts {
  decoded: number
  refused: number
}

/** Passes one mutated or random frame to every decoder. Throws if a check fails. */
export function fuzzOnce(random: Random, counts: FuzzCounts): void {
  const schema = random.pick(apiSchemas)
  const version = schema.versions[0] + random.below(schema.versions[1] - schema.versions[0] + 1)
  const isRequest = random.chance(0.5)
  const whole = isRequest
    ? encodeRequest(schema, version, 1, 'c', randomMessage(random, schema.request, version))
    : encodeResponse(schema, version, 1, randomMessage(random, schema.response, version))
  const frame = mutated(random, Buffer.concat(whole).subarray(4))
  attempt(counts, frame, () =>
    isRequest ? readRequest(schema, version, frame) : decodeResponse(schema, version, frame),
  )
  fuzzData(random, counts, frame)
}

function readRequest(schema: ApiSchema, version: number, frame: Uint8Array): unknown {
  return decodeRequest(schema, version, frame, peekRequestHeader(frame).bodyOffset)
}

function fuzzData(random: Random, counts: FuzzCounts, frame: Uint8Array): void {
  const bytes = frame.subarray(0, random.below(200))
  const small = Uint8Array.of(0, random.below(6), ...bytes)
  attempt(counts, small, () => decodeVersioned(ConsumerProtocolSubscription, small, 'asLast'))
  attempt(counts, small, () => decodeVersioned(ConsumerProtocolAssignment, small, 'asLast'))
  attempt(counts, small, () => decodeCoordinatorKey(small))
  attempt(counts, small, () => decodeGroupMetadataValue(small))
  attempt(counts, small, () => decodeOffsetCommitValue(small))
  attempt(counts, frame, () => readFrames(random, frame))
}

/**
 * Feeds the bytes to a FrameReader in pieces, and checks that the output does not exceed the input.
 */
function readFrames(random: Random, bytes: Uint8Array): number {
  const reader = new FrameReader({ maxFrameBytes: 1000 })
  let total = 0
  for (let at = 0; at < bytes.byteLength;) {
    const piece = bytes.slice(at, at + 1 + random.below(50))
    at += piece.byteLength
    reader.push(piece)
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      total += 4 + frame.byteLength
    }
  }
  if (total > bytes.byteLength)
    throw new Error(`read ${total} bytes from ${bytes.byteLength} bytes of input`)
  return total
}

/** Corrupts a frame: truncation, a changed byte, a huge length, random bytes or moved bytes. */
function mutated(random: Random, frame: Uint8Array): Uint8Array {
  const bytes = Uint8Array.from(frame)
  const at = random.below(bytes.byteLength)
  switch (random.below(7)) {
    case 0:
      return bytes.slice(0, at)
    case 1:
      bytes[at] = random.u32() & 0xff
      return bytes
    case 2:
      bytes.set(Uint8Array.of(0x7f, 0xff, 0xff, 0xff).subarray(0, bytes.byteLength - at), at)
      return bytes
    case 3:
      // A varint of 2^32 - 1: the largest length that can be encoded.
      bytes.set(Uint8Array.of(255, 255, 255, 255, 15).subarray(0, bytes.byteLength - at), at)
      return bytes
    case 4:
      return random.bytes(1 + random.below(300))
    case 5:
      bytes.copyWithin(random.below(bytes.byteLength), at)
      return bytes
    default:
      return bytes
  }
}

/** Maximum decoded values (numbers, strings, objects, arrays) per byte of input. */
const maxValuesPerByte = 16
/** The number of extra values allowed for defaults, which occupy no bytes on the wire. */
const maxDefaultValues = 100

function attempt(counts: FuzzCounts, bytes: Uint8Array, decode: () => unknown): void {
  try {
    const values = countValues(decode())
    counts.decoded += 1
    if (values > maxDefaultValues + maxValuesPerByte * bytes.byteLength) {
      throw new Error(`decoded ${values} values from only ${bytes.byteLength} bytes`)
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    counts.refused += 1
  }
}

function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 1
  let count = 1
  for (const item of Object.values(value)) count += countValues(item)
  return count
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const seed = process.argv[2] ?? `${Date.now()}`
  const end = performance.now() + Number(process.argv[3] ?? 60) * 1000
  console.log(`SEED=${seed}`)
  const random = seededRandom(seed)
  const counts: FuzzCounts = { decoded: 0, refused: 0 }
  while (performance.now() < end) fuzzOnce(random, counts)
  console.log(counts)
}
