// A hash of the content of a metadata image, independent of the records that produced it.
// Consistency checks compare the hashes of brokers that are at the same log position. The hash is
// not cryptographic.

import { batchToPlain } from '../records/registry.ts'
import type { MetadataImage } from './image.ts'

/**
 * Returns 16 hex digits. The image's position in the metadata log is not part of the hash. The cost
 * is linear in the image size.
 */
export function imageHash(image: MetadataImage): string {
  const text = JSON.stringify(batchToPlain(image.toRecords()))
  return hex(fnv(text, 0x811c9dc5)) + hex(fnv(text, 0x9747b28c))
}

function fnv(text: string, seed: number): number {
  let hash = seed
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
    hash ^= hash >>> 13
  }
  return hash >>> 0
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0')
}
