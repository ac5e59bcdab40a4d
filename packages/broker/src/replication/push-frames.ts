// The one-way frames of push replication. They travel on the follower's fetch connection,
// and each has the messages of many streams. A stream has the number that its follower chose.
//
// Follower to leader: API key (i16), replica id (i32), broker epoch (f64), window (i32), messages.
// Leader to follower: the correlation id `pushCorrelationId` (i32), messages.

import { Buffer } from 'node:buffer'
import { DecodeError } from '@klamm/protocol'
import { pushCorrelationId } from '../network/peer-channel.ts'
import type { FollowerFetch } from '../partition/core/partition-follower.ts'
import { pushProgressKey } from '../request/dispatch.ts'

export interface Opening extends FollowerFetch {
  readonly topicId: string
  readonly partitionIndex: number
}

export type Progress = { readonly stream: number } & (
  | ({ readonly kind: 'open' } & Opening)
  /** The follower durably has all records before `fetchOffset`. */
  | { readonly kind: 'ack'; readonly fetchOffset: number; readonly lastFetchedEpoch: number }
  | { readonly kind: 'close' }
)

export interface ProgressFrame {
  readonly replicaId: number
  readonly brokerEpoch: number
  /** How many bytes may be unacknowledged, over all streams. */
  readonly windowBytes: number
  readonly messages: readonly Progress[]
}

export interface Push<Batches> {
  readonly stream: number
  /** The follower's log end before these batches; -1 ends the stream. */
  readonly fromOffset: number
  readonly highWatermark: number
  readonly batches: Batches
}

export type OutgoingPush = Push<readonly Uint8Array[]> & { readonly sizeBytes: number }

const kinds = ['open', 'ack', 'close'] as const
const pushHeadBytes = 24
/** Smaller batches are copied into the frame, which is cheaper than a chunk of their own. */
const copiedBytes = 2_048

export function encodeProgress(frame: ProgressFrame): Uint8Array[] {
  let size = 22
  for (const each of frame.messages) {
    size += each.kind === 'open' ? 34 + each.topicId.length : each.kind === 'ack' ? 17 : 5
  }
  const bytes = Buffer.allocUnsafe(size)
  let at = bytes.writeInt16BE(pushProgressKey, bytes.writeInt32BE(size - 4))
  at = bytes.writeInt32BE(frame.replicaId, at)
  at = bytes.writeInt32BE(frame.windowBytes, bytes.writeDoubleBE(frame.brokerEpoch, at))
  for (const each of frame.messages) {
    at = bytes.writeInt32BE(each.stream, bytes.writeUInt8(kinds.indexOf(each.kind), at))
    if (each.kind === 'close') continue
    at = bytes.writeInt32BE(each.lastFetchedEpoch, bytes.writeDoubleBE(each.fetchOffset, at))
    if (each.kind === 'ack') continue
    at = bytes.writeInt32BE(each.currentLeaderEpoch, bytes.writeDoubleBE(each.logStartOffset, at))
    at = bytes.writeUInt8(each.topicId.length, bytes.writeInt32BE(each.partitionIndex, at))
    at += bytes.write(each.topicId, at, 'latin1')
  }
  return [bytes]
}

/** `frame` starts at the API key. Throws DecodeError. */
export function decodeProgress(frame: Uint8Array): ProgressFrame {
  const fields = new Fields(frame, 2)
  const [replicaId, brokerEpoch, windowBytes] = [fields.int(), fields.long(), fields.int()]
  const messages: Progress[] = []
  while (fields.hasMore) {
    const [kind, stream] = [kinds[fields.take(1)[0] as number], fields.int()]
    if (kind === undefined) throw new DecodeError('unknown message of push replication')
    if (kind === 'close') {
      messages.push({ kind, stream })
      continue
    }
    const [fetchOffset, lastFetchedEpoch] = [fields.long(), fields.int()]
    if (kind === 'ack') {
      messages.push({ kind, stream, fetchOffset, lastFetchedEpoch })
      continue
    }
    const [logStartOffset, currentLeaderEpoch] = [fields.long(), fields.int()]
    const partitionIndex = fields.int()
    const topicId = String.fromCharCode(...fields.take(fields.take(1)[0] as number))
    const fetch = { fetchOffset, lastFetchedEpoch, logStartOffset, currentLeaderEpoch }
    messages.push({ kind, stream, topicId, partitionIndex, ...fetch })
  }
  return { replicaId, brokerEpoch, windowBytes, messages }
}

export function encodePushes(pushes: readonly OutgoingPush[]): Uint8Array[] {
  let [size, ownSize] = [8, 8]
  for (const { sizeBytes } of pushes) {
    size += pushHeadBytes + sizeBytes
    ownSize += pushHeadBytes + (sizeBytes <= copiedBytes ? sizeBytes : 0)
  }
  const bytes = Buffer.allocUnsafe(ownSize)
  const chunks: Uint8Array[] = []
  let [from, at] = [0, bytes.writeInt32BE(pushCorrelationId, bytes.writeInt32BE(size - 4))]
  for (const { stream, fromOffset, highWatermark, batches, sizeBytes } of pushes) {
    at = bytes.writeDoubleBE(fromOffset, bytes.writeInt32BE(stream, at))
    at = bytes.writeInt32BE(sizeBytes, bytes.writeDoubleBE(highWatermark, at))
    if (sizeBytes > copiedBytes) {
      chunks.push(bytes.subarray(from, at))
      from = at
    }
    for (const batch of batches) {
      if (sizeBytes > copiedBytes) chunks.push(batch)
      else {
        bytes.set(batch, at)
        at += batch.length
      }
    }
  }
  if (from < at) chunks.push(from === 0 ? bytes : bytes.subarray(from))
  return chunks
}

/** `frame` starts at the correlation id. Throws DecodeError. */
export function decodePushes(frame: Uint8Array): Push<Uint8Array>[] {
  const fields = new Fields(frame, 4)
  const pushes: Push<Uint8Array>[] = []
  while (fields.hasMore) {
    const [stream, fromOffset, highWatermark] = [fields.int(), fields.long(), fields.long()]
    pushes.push({ stream, fromOffset, highWatermark, batches: fields.take(fields.int()) })
  }
  return pushes
}

const scratch = new DataView(new ArrayBuffer(8))

class Fields {
  readonly #bytes: Uint8Array
  #at: number

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes
    this.#at = at
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length
  }

  int(): number {
    return this.#load(4).getInt32(0)
  }

  long(): number {
    const value = this.#load(8).getFloat64(0)
    if (!Number.isSafeInteger(value)) throw new DecodeError('an offset is not an integer')
    return value
  }

  take(count: number): Uint8Array {
    const at = this.#skip(count)
    return this.#bytes.subarray(at, at + count)
  }

  #load(count: number): DataView {
    const at = this.#skip(count)
    for (let i = 0; i < count; i++) scratch.setUint8(i, this.#bytes[at + i] as number)
    return scratch
  }

  #skip(count: number): number {
    if (count < 0 || this.#at + count > this.#bytes.length) {
      throw new DecodeError('a frame of push replication is too short')
    }
    this.#at += count
    return this.#at - count
  }
}
