// Kafka's UUIDs (topic ids, directory ids, cluster ids): 16 bytes on the wire, 22 characters of
// unpadded base64url in text. In memory a UUID is represented by its text form, so that it can be
// used as a Map key.

import { assert } from './assert.ts'
import type { Random } from './random.ts'

/** 22 characters of base64url. */
export type Uuid = string

/** The zero UUID, which means "no id" on the wire. */
export const zeroUuid: Uuid = 'AAAAAAAAAAAAAAAAAAAAAA'

/** Reserved by Kafka for the metadata topic. As a directory id, it means "lost" (KIP-858). */
export const oneUuid: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ'

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'

const characterCodes = [...alphabet].map(character => character.charCodeAt(0))

/** Maps a character code to its 6-bit value, or to 64 if it is not in the alphabet. */
const values = new Uint8Array(128).fill(64)
for (const [value, code] of characterCodes.entries()) values[code] = value

/** The size of the UUID string cache: enough for the ids that a busy broker reads repeatedly. */
const cacheSize = 1_024
const cache = {
  bytes: new Uint8Array(16 * cacheSize),
  texts: new Array<Uuid>(cacheSize).fill(zeroUuid),
}

/**
 * Converts the 16 bytes at `offset` to text. Requests repeat the same topic ids, so the strings are
 * cached. Caching also lets Map lookups reuse a string's hash.
 */
export function uuidFromBytes(bytes: Uint8Array, offset = 0): Uuid {
  assert(bytes.length >= offset + 16, 'a UUID must be 16 bytes')
  const last = at(bytes, offset + 15) | (at(bytes, offset + 14) << 8)
  const slot = last % cacheSize
  const start = 16 * slot
  let same = 0
  while (same < 16 && cache.bytes[start + same] === bytes[offset + same]) same += 1
  if (same < 16) {
    for (let i = same; i < 16; i++) cache.bytes[start + i] = at(bytes, offset + i)
    cache.texts[slot] = textOf(bytes, offset)
  }
  return cache.texts[slot] ?? zeroUuid
}

function textOf(bytes: Uint8Array, offset: number): Uuid {
  const codes: number[] = []
  for (let i = 0; i < 16; i += 3) {
    const isLast = i === 15
    const low = isLast ? 0 : (at(bytes, offset + i + 1) << 8) | at(bytes, offset + i + 2)
    const bits = (at(bytes, offset + i) << 16) | low
    for (let shift = 18; shift >= (isLast ? 12 : 0); shift -= 6) {
      codes.push(characterCodes[(bits >> shift) & 63] ?? 0)
    }
  }
  // Build the string in one call, so that V8 stores it flat: a string built by concatenation is
  // slow in every comparison.
  return String.fromCharCode(...codes)
}

/** The 16 bytes of a UUID, which must be valid. Check untrusted text with `isUuid` first. */
export function uuidToBytes(uuid: Uuid): Uint8Array {
  const bytes = new Uint8Array(16)
  writeUuid(uuid, bytes, 0)
  return bytes
}

/** Like `uuidToBytes`, but writes into `target` at `offset`. */
export function writeUuid(uuid: Uuid, target: Uint8Array, offset: number): void {
  assert(isUuid(uuid), 'a UUID must be 22 characters of base64url', () => uuid)
  let next = offset
  for (let i = 0; i < 20; i += 4) {
    const bits = (valueAt(uuid, i) << 18) | (valueAt(uuid, i + 1) << 12)
    const word = bits | (valueAt(uuid, i + 2) << 6) | valueAt(uuid, i + 3)
    target[next++] = word >> 16
    target[next++] = word >> 8
    target[next++] = word
  }
  target[next] = (valueAt(uuid, 20) << 2) | (valueAt(uuid, 21) >> 4)
}

/** Whether `text` is a UUID in the canonical form that `uuidFromBytes` returns. */
export function isUuid(text: string): boolean {
  if (text.length !== 22) return false
  for (let i = 0; i < 22; i++) if (valueAt(text, i) > 63) return false
  // The last character carries only two bits. In the canonical form the other four are zero.
  return (valueAt(text, 21) & 0x0f) === 0
}

function valueAt(text: string, index: number): number {
  return values[text.charCodeAt(index)] ?? 64
}

/**
 * A new random version 4 UUID. As with Kafka's Uuid.randomUuid, it is never a reserved one and
 * never starts with `-`, which command lines would parse as an option.
 */
export function uuidFrom(random: Random): Uuid {
  for (;;) {
    const bytes = random.bytes(16)
    bytes[6] = (at(bytes, 6) & 0x0f) | 0x40
    bytes[8] = (at(bytes, 8) & 0x3f) | 0x80
    const uuid = uuidFromBytes(bytes)
    if (!uuid.startsWith('-')) return uuid
  }
}

function at(bytes: Uint8Array, index: number): number {
  return bytes[index] ?? 0
}
