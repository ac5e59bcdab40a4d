// The leader's side of push replication: for each follower's connection, it sends what all
// partitions have appended in one frame, and counts acknowledgements as fetches.

import { assert, BufferOwner, TransientSet } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import type { Connection } from '../network/connection.ts'
import type { IdleFetch } from '../partition/core/idle-fetch.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import { PushStream } from './core/push-stream.ts'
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
 * A stream becomes idle after one to two of these without an append. Its follower gets the last
 * high watermark by then, which is as soon as from a fetch.
 */
const reviewMs = 250

export interface Stream extends IdleFetch {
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
    // The follower has given up its earlier connection, which may still look open here.
    for (const other of this.#pushers.values()) if (other.replicaId === replicaId) other.endAll()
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
  readonly replicaId: number
  readonly #options: PusherOptions
  readonly #connection: Connection
  readonly #streams = new Map<number, Stream>()
  /** The streams that may have something to send, in the order in which they are served. */
  #due = new Set<Stream>()
  /** The streams that are not idle. An idle one costs no time until its partition wakes it. */
  readonly #active = new Set<Stream>()
  /** The streams whose follower has records that it does not know to be committed. */
  readonly #unconfirmed = new TransientSet<Stream>()
  /** Each frame of the follower counts as a fetch of the idle streams. */
  readonly #session = { lastFetchMs: Number.NEGATIVE_INFINITY, responseCount: 0 }
  #brokerEpoch = -1
  #outgoing: OutgoingPush[] = []
  /** Has the batches of `#outgoing`. */
  readonly #owner = new BufferOwner()
  #windowBytes = 0
  #unacknowledgedBytes = 0
  #isScheduled = false
  #timer: Timer | undefined

  constructor(options: PusherOptions, connection: Connection, replicaId: number) {
    this.#options = options
    this.#connection = connection
    this.replicaId = replicaId
  }

  progressed({ brokerEpoch, windowBytes, messages }: ProgressFrame): void {
    const nowMs = this.#options.clock.monotonicMs()
    // The leaders of idle streams would not learn the new epoch.
    if (brokerEpoch !== this.#brokerEpoch) this.endAll()
    this.#brokerEpoch = brokerEpoch
    this.#session.lastFetchMs = nowMs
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

  endAll(): void {
    for (const stream of this.#streams.values()) this.#end(stream)
    this.#schedule()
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
    const wake = (): void => this.#wake(stream)
    const stream: Stream = {
      number,
      partition,
      leader,
      logStartOffset,
      position: new PushStream(leader, this.replicaId, fetchOffset),
      session: this.#session,
      wake,
      unsubscribe: partition.subscribe('follower', wake),
    }
    this.#streams.set(number, stream)
    wake()
  }

  #wake(stream: Stream): void {
    if (!this.#active.has(stream)) {
      stream.partition.idleFetches.remove(stream)
      this.#active.add(stream)
      this.#timer ??= this.#options.clock.setTimer(reviewMs, this.#review)
    }
    this.#due.add(stream)
    this.#schedule()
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
        replicaId: this.replicaId,
        brokerEpoch,
        currentLeaderEpoch: leader.leaderEpoch,
        fetchOffset,
        lastFetchedEpoch,
        logStartOffset,
        nowMs,
        isPushed: true,
      }).kind === 'read'
    if (isValid) {
      this.#unacknowledgedBytes -= position.acknowledged(fetchOffset)
      this.#unconfirmed.add(stream)
    } else {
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
      // A new set is in V8's young generation; see transient.ts.
      if (this.#due.size === 0) this.#due = new Set()
      if (this.#outgoing.length === 0) return
      for (const stream of this.#unconfirmed.keys()) this.#sendHighWatermark(stream)
      this.#connection.post(encodePushes(this.#outgoing))
      this.#outgoing = []
      this.#owner[Symbol.dispose]()
    } catch (error) {
      this.#options.onFailure(error)
    }
  }

  #isAllowed({ partition, leader, position }: Stream): boolean {
    return partition.leader === leader && position.isAllowed
  }

  #push(stream: Stream): void {
    const { partition, leader, position } = stream
    const { logEndOffset } = leader
    this.#due.delete(stream)
    if (position.nextOffset >= logEndOffset) {
      if (position.hasConsumers) this.#sendHighWatermark(stream)
      return
    }
    const room = this.#windowBytes - this.#unacknowledgedBytes
    const maxBytes = Math.min(room, this.#options.partitionMaxBytes)
    const read = partition.readCached(
      { fromOffset: position.nextOffset, maxBytes, endOffset: logEndOffset, atLeastOne: true },
      this.#owner,
    )
    // The load wakes the stream.
    if (read?.sizeBytes === 0 && read.stop === 'disk') return
    if (read === undefined || read.sizeBytes === 0) {
      this.#end(stream)
      return
    }
    this.#send(stream, read.chunks, read.sizeBytes)
    position.sent(read.nextOffset, read.sizeBytes)
    this.#unacknowledgedBytes += read.sizeBytes
    if (read.nextOffset < logEndOffset) this.#due.add(stream)
  }

  #sendHighWatermark(stream: Stream): void {
    const { position } = stream
    if (position.owesHighWatermark) this.#send(stream, noBatches, 0)
    if (position.sentHighWatermark >= position.nextOffset) this.#unconfirmed.delete(stream)
  }

  #send(stream: Stream, batches: readonly Uint8Array[], sizeBytes: number): void {
    const { number, leader, position } = stream
    const { highWatermark } = leader
    const fromOffset = position.nextOffset
    position.sentHighWatermark = highWatermark
    this.#outgoing.push({ stream: number, fromOffset, highWatermark, batches, sizeBytes })
  }

  readonly #review = (): void => {
    for (const stream of this.#active) {
      const state = stream.position.review()
      if (state === 'stalled' || !this.#isAllowed(stream)) this.#end(stream)
      else if (state === 'idle') this.#setIdle(stream)
    }
    const { clock } = this.#options
    this.#timer = this.#active.size === 0 ? undefined : clock.setTimer(reviewMs, this.#review)
    this.#flush()
  }

  #setIdle(stream: Stream): void {
    const follower = stream.leader.followers.get(this.replicaId)
    assert(follower !== undefined, 'an idle stream must have a follower')
    this.#sendHighWatermark(stream)
    this.#active.delete(stream)
    stream.partition.idleFetches.addFollower(stream, follower)
  }

  /** The follower fetches from now on. */
  #end(stream: Stream): void {
    const { number, partition, leader } = stream
    if (!this.#streams.has(number)) return
    this.#remove(stream)
    this.#sendEnd(number, partition.leader === leader ? leader.highWatermark : -1)
  }

  #sendEnd(stream: number, highWatermark: number): void {
    this.#outgoing.push({ stream, fromOffset: -1, highWatermark, batches: noBatches, sizeBytes: 0 })
  }

  #remove(stream: Stream): void {
    stream.unsubscribe()
    stream.partition.idleFetches.remove(stream)
    this.#streams.delete(stream.number)
    this.#active.delete(stream)
    this.#unconfirmed.delete(stream)
    this.#due.delete(stream)
    this.#unacknowledgedBytes -= stream.position.acknowledged(Number.POSITIVE_INFINITY)
  }
}

const resolved = Promise.resolve()
const noBatches: readonly Uint8Array[] = []
