// Assigns partitions to all records of a `send()` call, or to none of them: if the partitioner
// returns an invalid result for one record, the other records must not be sent.

import { KafkaError } from '../errors.ts'
import type { Partitioner, RecordToPlace } from './partitioners/partitioner.ts'
import type { SendCall } from './send-call.ts'
import type { TopicState } from './topic-state.ts'

type Scratch = { -readonly [K in keyof RecordToPlace]: RecordToPlace[K] }

/**
 * `place` returns undefined on success. On failure it returns the partitioner's error, or
 * `unknownPartition` if a record names a partition that is not in the cached metadata.
 */
export class Placement {
  readonly #partitioner: Partitioner
  /** Reused to avoid an allocation per record. */
  readonly #record: Scratch = {
    topic: '',
    key: null,
    value: null,
    headers: undefined,
    sizeInBytes: 0,
  }

  constructor(partitioner: Partitioner) {
    this.#partitioner = partitioner
  }

  place(call: SendCall, topic: TopicState): KafkaError | 'unknownPartition' | undefined {
    const { partitions } = call
    const { count } = topic
    for (let index = 0; index < call.count; index++) {
      if ((partitions[index] as number) >= count) return 'unknownPartition'
    }
    const chosen: number[] = []
    for (let index = 0; index < call.count; index++) {
      const asked = partitions[index] as number
      const partition = asked >= 0 ? asked : this.#choose(call, index, topic)
      if (partition instanceof Error) return partition
      chosen.push(partition)
    }
    for (let index = 0; index < call.count; index++) partitions[index] = chosen[index] as number
    return undefined
  }

  #choose(call: SendCall, index: number, topic: TopicState): number | KafkaError {
    const record = this.#record
    record.topic = call.topic
    record.key = call.keys[index] ?? null
    record.value = call.values[index] ?? null
    record.headers = call.headers?.[index]
    record.sizeInBytes = call.maxBytesOf(index)
    let partition: unknown
    try {
      partition = this.#partitioner.partition(record, topic)
    } catch (cause) {
      return this.#error(call, 'threw', cause)
    }
    if (isPartition(partition, topic.count)) return partition
    const range = `0 to ${topic.count - 1}`
    return this.#error(call, `must return a partition from ${range}, got ${String(partition)}`)
  }

  #error({ topic }: SendCall, problem: string, cause?: unknown): KafkaError {
    return new KafkaError('ERR_INVALID_ARGUMENT', `the partitioner for ${topic} ${problem}`, {
      topic,
      cause,
    })
  }
}

function isPartition(partition: unknown, count: number): partition is number {
  return (
    typeof partition === 'number' &&
    Number.isInteger(partition) &&
    partition >= 0 &&
    partition < count
  )
}
