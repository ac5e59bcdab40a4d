// The leader's side of push replication: for each follower's connection, it sends what busy
// partitions have appended in one frame, and counts acknowledgements as fetches.

import type { Clock, Timer } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import type { Connection } from '../network/connection.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import { mayPush, PushStream } from './core/push-stream.ts'
import {
  decodeProgress,
  encodePushes,
  type Opening,
  type OutgoingPush,
  type ProgressFrame,
} from './push-frames.ts'

export interface PusherOptions {
  readonly clock: Clock
  readonly partition: (topicId: string, partitionIndex: number) => Partition | undefined
  /** The most that one frame has of one partition, unless a batch is larger. */
  readonly partitionMaxBytes: number
  readonly onFailure: (error: unknown) => void
}

/**
 * A stream ends after one to two of these without an append. So an idle partition costs nothing
 * here, and its follower learns the last high watermark as soon as from a fetch.
 */
export const idleCheckMs = 250

interface Stream {
  readonly number: number
  readonly partition: Partition
  readonly leader: PartitionLeader
  readonly logStartOffset: number
  readonly position: PushStream
  readonly unsubscribe: () => void
}

export class Pushers implements Disposable {
  readonly #options: PusherOptions
  readonly #pushers = new Map<Connection, Pusher>()
  #isClosed = false

  constructor(options: PusherOptions) {
    this.#options = options
  }

  /** Handles a follower's frame. */
  receive(connection: Connection, frame: Uint8Array): void {
    if (this.#isClosed || connection.signal.aborted) return
    try {
      const progress = decodeProgress(frame)
      const pusher = this.#pushers.get(connection) ?? this.#open(connection, progress)
      pusher.progressed(progress)
    } catch (error) {
      if (error instanceof DecodeError) connection.close(error.message)
      else this.#options.onFailure(error)
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    for (const pusher of this.#pushers.values()) pusher.close()
  }

  #open(connection: Connection, { replicaId }: ProgressFrame): Pusher {
    const pusher = new Pusher(this.#options, connection, replicaId)
    this.#pushers.set(connection, pusher)
    connection.signal.addEventListener('abort', () => {
      this.#pushers.delete(connection)
      pusher.close()
    })
    return pusher
  }
}

export class Pusher {
  readonly #options: PusherOptions
  readonly #connection: Connection
  readonly #replicaId: number
  readonly #streams = new Map<number, Stream>()
  /** The streams that may have something to send, in the order in which they are served. */
  readonly #due = new Set<Stream>()
  #outgoing: OutgoingPush[] = []
  #windowBytes = 0
  #unacknowledgedBytes = 0
  #isScheduled = false
  #timer: Timer | undefined

  constructor(options: PusherOptions, connection: Connection, replicaId: number) {
    this.#options = options
    this.#connection = connection
    this.#replicaId = replicaId
  }

  progressed({ brokerEpoch, windowBytes, messages }: ProgressFrame): void {
    const nowMs = this.#options.clock.monotonicMs()
    // As with a fetch, a limit of 0 still lets one batch through.
    this.#windowBytes = Math.max(1, windowBytes)
    for (const message of messages) {
      if (message.kind === 'open') this.#open(message.stream, message)
      const stream = this.#streams.get(message.stream)
      if (stream === undefined) continue
      if (message.kind === 'close') this.#remove(stream)
      else this.#acknowledged(stream, message, brokerEpoch, nowMs)
    }
    if (this.#due.size + this.#outgoing.length > 0) this.#schedule()
  }

  close(): void {
    for (const stream of this.#streams.values()) this.#remove(stream)
    this.#timer?.cancel()
  }

  #open(number: number, opening: Opening): void {
    const { topicId, partitionIndex, fetchOffset, currentLeaderEpoch, logStartOffset } = opening
    const partition = this.#options.partition(topicId, partitionIndex)
    const leader = partition?.leader
    if (this.#streams.has(number)) throw new DecodeError('a push stream was opened twice')
    if (partition === undefined || leader?.leaderEpoch !== currentLeaderEpoch) {
      this.#sendEnd(number, -1)
      return
    }
    const unsubscribe = partition.subscribe('follower', () => {
      this.#due.add(stream)
      this.#schedule()
    })
    const position = new PushStream(fetchOffset)
    const stream = { number, partition, leader, logStartOffset, position, unsubscribe }
    this.#streams.set(number, stream)
    this.#due.add(stream)
    this.#timer ??= this.#options.clock.setTimer(idleCheckMs, this.#endIdle)
  }

  /** An opening is the first acknowledgement, and so the leader compares the two logs. */
  #acknowledged(
    stream: Stream,
    { fetchOffset, lastFetchedEpoch }: Pick<Opening, 'fetchOffset' | 'lastFetchedEpoch'>,
    brokerEpoch: number,
    nowMs: number,
  ): void {
    const { partition, leader, logStartOffset, position } = stream
    const isValid =
      partition.leader === leader &&
      leader.followerFetched({
        replicaId: this.#replicaId,
        brokerEpoch,
        currentLeaderEpoch: leader.leaderEpoch,
        fetchOffset,
        lastFetchedEpoch,
        logStartOffset,
        nowMs,
        isPushed: true,
      }).kind === 'read'
    if (isValid) this.#unacknowledgedBytes -= position.acknowledged(fetchOffset)
    else {
      // The logs may differ, so the follower must not take this leader's high watermark.
      this.#remove(stream)
      this.#sendEnd(stream.number, -1)
    }
    partition.performLeader(leader)
  }

  /** A microtask, so that the appends of all requests that have arrived together share a frame. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    void resolved.then(this.#flush)
  }

  readonly #flush = (): void => {
    this.#isScheduled = false
    try {
      for (const stream of this.#due) {
        if (!this.#isAllowed(stream)) this.#end(stream)
        else if (this.#unacknowledgedBytes >= this.#windowBytes) break
        else this.#push(stream)
      }
      if (this.#outgoing.length === 0) return
      this.#connection.post(encodePushes(this.#outgoing))
      this.#outgoing = []
    } catch (error) {
      this.#options.onFailure(error)
    }
  }

  #isAllowed({ partition, leader }: Stream): boolean {
    return partition.leader === leader && mayPush(leader, this.#replicaId)
  }

  #push(stream: Stream): void {
    const { number, partition, leader, position } = stream
    const { logEndOffset, highWatermark } = leader
    const fromOffset = position.nextOffset
    const room = this.#windowBytes - this.#unacknowledgedBytes
    this.#due.delete(stream)
    let read = nothingRead
    if (fromOffset < logEndOffset) {
      const maxBytes = Math.min(room, this.#options.partitionMaxBytes)
      read = partition.read(fromOffset, maxBytes, logEndOffset, true) ?? nothingRead
      if (read.sizeBytes === 0) {
        this.#end(stream)
        return
      }
      position.sent(read.nextOffset, read.sizeBytes)
      this.#unacknowledgedBytes += read.sizeBytes
      if (read.nextOffset < logEndOffset) this.#due.add(stream)
    } else if (!leader.followerLacksHighWatermark(this.#replicaId)) return
    const { chunks: batches, sizeBytes } = read
    leader.highWatermarkSent(this.#replicaId, highWatermark)
    this.#outgoing.push({ stream: number, fromOffset, highWatermark, batches, sizeBytes })
  }

  readonly #endIdle = (): void => {
    for (const stream of this.#streams.values()) {
      if (stream.position.isIdle() || !this.#isAllowed(stream)) this.#end(stream)
    }
    const { clock } = this.#options
    this.#timer = this.#streams.size === 0 ? undefined : clock.setTimer(idleCheckMs, this.#endIdle)
    this.#flush()
  }

  /** The follower fetches from now on. */
  #end(stream: Stream): void {
    const { number, partition, leader } = stream
    if (!this.#streams.has(number)) return
    this.#remove(stream)
    this.#sendEnd(number, partition.leader === leader ? leader.highWatermark : -1)
  }

  #sendEnd(stream: number, highWatermark: number): void {
    this.#outgoing.push({ stream, fromOffset: -1, highWatermark, batches: [], sizeBytes: 0 })
  }

  #remove(stream: Stream): void {
    stream.unsubscribe()
    this.#streams.delete(stream.number)
    this.#due.delete(stream)
    this.#unacknowledgedBytes -= stream.position.acknowledged(Number.POSITIVE_INFINITY)
  }
}

const resolved = Promise.resolve()
const nothingRead = { chunks: [] as readonly Uint8Array[], sizeBytes: 0, nextOffset: -1 }
