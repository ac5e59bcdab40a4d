// The producer's state for one topic: the partition information that the partitioner needs, each
// partition's queue, and the `send()` calls that are waiting for the topic's metadata.

import type { TopicInfo } from '../metadata/metadata.ts'
import type { Failure } from './accumulator/error-actions.ts'
import type { PartitionQueue } from './accumulator/partition-queue.ts'
import type { BatchBytes } from './batch-bytes.ts'
import type { PartitionsView } from './partitioners/partitioner.ts'
import type { SendCall } from './send-call.ts'

export class TopicState implements PartitionsView {
  readonly name: string
  /**
   * The `send()` calls that are waiting for metadata, oldest first. The current lookup is for the
   * oldest of them.
   */
  readonly waiting: SendCall[] = []
  isRequesting = false
  /** Why the last metadata lookup failed. */
  lookupFailure: Failure | undefined
  readonly #queueOf: (partition: number) => PartitionQueue<BatchBytes, SendCall>
  readonly #queues: PartitionQueue<BatchBytes, SendCall>[] = []
  #info: TopicInfo | undefined
  #available: readonly number[] = []

  constructor(name: string, queueOf: (partition: number) => PartitionQueue<BatchBytes, SendCall>) {
    this.name = name
    this.#queueOf = queueOf
  }

  get count(): number {
    return this.#info?.partitions.length ?? 0
  }

  get available(): readonly number[] {
    return this.#available
  }

  queuedBytes(partition: number): number {
    return this.#queues[partition]?.sizeInBytes ?? 0
  }

  queue(partition: number): PartitionQueue<BatchBytes, SendCall> {
    const known = this.#queues[partition]
    if (known !== undefined) return known
    const queue = this.#queueOf(partition)
    this.#queues[partition] = queue
    return queue
  }

  /** Applies the current metadata. Returns whether the topic has been created again. */
  update(info: TopicInfo): boolean {
    if (info === this.#info) return false
    const isRecreated = this.#info !== undefined && this.#info.topicId !== info.topicId
    if (isRecreated) for (const queue of this.#queues) queue?.onTopicRecreated()
    this.#info = info
    this.#available = info.partitions
      .filter(({ leaderId }) => leaderId >= 0)
      .map(({ partition }) => partition)
    return isRecreated
  }
}
