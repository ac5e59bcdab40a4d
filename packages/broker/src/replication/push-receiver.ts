// The follower's side of push replication from one leader: it appends what the leader sends, and
// acknowledges it once it is durable. If anything is unusual, the partition is fetched again.

import type { Clock, Timer } from '@klamm/base/env'
import {
  type BatchHeader,
  DecodeError,
  RecordsError,
  readBatches,
  verifyCrcs,
} from '@klamm/protocol'
import type { PeerChannel, PushLane } from '../network/peer-channel.ts'
import type { FollowerFetch, PartitionFollower } from '../partition/core/partition-follower.ts'
import type { Partition } from '../partition/partition.ts'
import { decodePushes, encodeProgress, type Progress, type Push } from './push-frames.ts'

export interface ReceiverOptions {
  readonly brokerId: number
  readonly brokerEpoch: () => number
  readonly channel: Pick<PeerChannel, 'pushLane'>
  readonly clock: Clock
  readonly windowBytes: number
  /** How long the leader may go without a frame while there are streams. */
  readonly heartbeatMs: () => number
  /** False while the disk is full or behind. */
  readonly mayAppend: () => boolean
  /** The partition is to be fetched again. Its log may have a tail that is not durable yet. */
  readonly onEnded: (partition: Partition, follower: PartitionFollower) => void
  /** Called with the size of records that have arrived for an in-sync replica. */
  readonly onAwaited?: (bytes: number) => void
  readonly onFailure: (error: unknown) => void
}

interface Stream {
  readonly number: number
  readonly partition: Partition
  readonly follower: PartitionFollower
  readonly onDurable: () => void
}

export class PushReceiver {
  readonly #options: ReceiverOptions
  readonly #byNumber = new Map<number, Stream>()
  readonly #byPartition = new Map<Partition, Stream>()
  /** The streams with durable records that the leader does not know of. */
  #progressed = new Set<Stream>()
  #messages: Progress[] = []
  #lane: PushLane | undefined
  #lastNumber = 0
  #isScheduled = false
  #lastSentMs = 0
  #timer: Timer | undefined

  constructor(options: ReceiverOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#byNumber.size
  }

  has(partition: Partition): boolean {
    return this.#byPartition.has(partition)
  }

  /** Asks for the records from `fetch` on. False if there is no connection. */
  open(partition: Partition, follower: PartitionFollower, fetch: FollowerFetch): boolean {
    const { channel, clock, heartbeatMs } = this.#options
    this.#lane ??= channel.pushLane({ onFrame: this.#onFrame, onLost: this.#onLost })
    if (this.#lane === undefined) return false
    this.#lastNumber = (this.#lastNumber + 1) & 0x7fffffff
    const onDurable = (): void => {
      this.#progressed.add(stream)
      this.#schedule()
    }
    const stream = { number: this.#lastNumber, partition, follower, onDurable }
    this.#byNumber.set(stream.number, stream)
    this.#byPartition.set(partition, stream)
    const { topicId, partitionIndex } = partition
    this.#send({ kind: 'open', stream: stream.number, topicId, partitionIndex, ...fetch })
    this.#timer ??= clock.setTimer(heartbeatMs(), this.#heartbeat)
    return true
  }

  /** Ends the partition's stream, if it has one, without calling `onEnded`. */
  close(partition: Partition): void {
    const stream = this.#byPartition.get(partition)
    if (stream === undefined) return
    this.#forget(stream)
    this.#send({ kind: 'close', stream: stream.number })
  }

  dispose(): void {
    for (const partition of this.#byPartition.keys()) this.close(partition)
    this.#timer?.cancel()
  }

  readonly #onFrame = (frame: Uint8Array): void => {
    try {
      for (const push of decodePushes(frame)) {
        const stream = this.#byNumber.get(push.stream)
        if (stream === undefined) continue
        if (push.fromOffset < 0) this.#ended(stream, push.highWatermark)
        else if (!this.#append(stream, push)) this.#giveUp(stream)
      }
    } catch (error) {
      if (error instanceof DecodeError) throw error
      this.#options.onFailure(error)
    }
  }

  #append({ partition, follower, onDurable }: Stream, push: Push<Uint8Array>): boolean {
    const { fromOffset, highWatermark, batches: bytes } = push
    const batches = intactBatches(bytes)
    if (batches === undefined || partition.follower !== follower) return false
    if (batches.length > 0 && !this.#options.mayAppend()) return false
    if (!follower.pushed(fromOffset, highWatermark, batches)) return false
    let at = 0
    for (const header of batches) {
      partition.log.append(bytes.subarray(at, at + header.sizeInBytes), header)
      at += header.sizeInBytes
    }
    if (batches.length > 0) {
      this.#options.onAwaited?.(bytes.byteLength)
      follower.appended(partition.log.logEndOffset)
      partition.whenDurable(partition.log.logEndOffset, onDurable)
    }
    partition.performFollower(follower)
    return true
  }

  #ended(stream: Stream, highWatermark: number): void {
    const { partition, follower } = stream
    this.#forget(stream)
    if (partition.follower !== follower) return
    follower.pushed(follower.logEndOffset, highWatermark, [])
    partition.performFollower(follower)
    this.#options.onEnded(partition, follower)
  }

  #giveUp(stream: Stream): void {
    this.close(stream.partition)
    this.#ended(stream, -1)
  }

  #forget(stream: Stream): void {
    this.#byNumber.delete(stream.number)
    this.#byPartition.delete(stream.partition)
  }

  readonly #onLost = (): void => {
    this.#lane = undefined
    this.#messages = []
    for (const stream of this.#byNumber.values()) this.#ended(stream, -1)
  }

  /** An empty frame keeps the idle replicas in sync, and lets the channel notice a dead link. */
  readonly #heartbeat = (): void => {
    const { clock, heartbeatMs } = this.#options
    this.#timer = undefined
    if (this.size === 0) return
    const leftMs = Math.floor(this.#lastSentMs + heartbeatMs() - clock.monotonicMs())
    if (leftMs <= 0) this.#post([])
    this.#timer = clock.setTimer(leftMs <= 0 ? heartbeatMs() : leftMs, this.#heartbeat)
  }

  #send(message: Progress): void {
    this.#messages.push(message)
    this.#schedule()
  }

  /** A microtask, so that the partitions of one storage commit share a frame. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    void resolved.then(this.#flush)
  }

  readonly #flush = (): void => {
    const messages = this.#messages
    this.#isScheduled = false
    this.#messages = []
    for (const { number: stream, partition, follower } of this.#progressed) {
      if (!this.#byNumber.has(stream) || partition.follower !== follower) continue
      const { fetchOffset, lastFetchedEpoch } = follower.acknowledgement()
      messages.push({ kind: 'ack', stream, fetchOffset, lastFetchedEpoch })
    }
    // `clear` would allocate in V8's old generation; see transient.ts.
    this.#progressed = new Set()
    if (messages.length > 0) this.#post(messages)
  }

  #post(messages: readonly Progress[]): void {
    const { brokerId: replicaId, brokerEpoch, windowBytes, clock } = this.#options
    this.#lastSentMs = clock.monotonicMs()
    this.#lane?.post(
      encodeProgress({ replicaId, brokerEpoch: brokerEpoch(), windowBytes, messages }),
    )
  }
}

const resolved = Promise.resolve()

/** Undefined if the batches are malformed or their checksums do not match. */
export function intactBatches(bytes: Uint8Array): readonly BatchHeader[] | undefined {
  try {
    const batches = readBatches(bytes)
    return verifyCrcs(bytes, batches) ? batches : undefined
  } catch (error) {
    if (error instanceof RecordsError) return undefined
    throw error
  }
}
