// What the cluster had committed after each event of a run. A restore point is compared with it.

import { StorageError } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { batchesOf, type ReadBatch, type Replica } from '../checkers/log-reading.ts'

/** The greatest value that any broker has had for something, over the events of a run. */
export class Progress {
  readonly #steps: [event: number, value: number][] = [[0, 0]]

  get value(): number {
    return this.#steps.at(-1)?.[1] ?? 0
  }

  saw(event: number, value: number): void {
    if (value > this.value) this.#steps.push([event, value])
  }

  /** The first event after which it was at least `value`; infinite if there was none. */
  reached(value: number): number {
    return this.#steps.find(step => step[1] >= value)?.[0] ?? Number.POSITIVE_INFINITY
  }
}

export class LogTimeline {
  readonly name: string
  readonly start = new Progress()
  readonly end = new Progress()
  readonly batches: ReadBatch[] = []
  /** Whether the topic has ever been compacted. */
  isCompacted = false

  constructor(name: string) {
    this.name = name
  }

  look(event: number, replica: Replica): void {
    const { highWatermark, log, config } = replica
    this.isCompacted ||= config.isCompacted
    this.start.saw(event, log.logStartOffset)
    this.end.saw(event, highWatermark)
    const readEnd = this.batches.at(-1)?.endOffset ?? 0
    if (highWatermark <= readEnd) return
    try {
      for (const batch of batchesOf(replica, readEnd, highWatermark)) this.batches.push(batch)
    } catch (error) {
      // A log that is closed or corrupt; another replica has the batches.
      if (!(error instanceof StorageError)) throw error
    }
  }
}

export class Timeline {
  readonly metadata = new Progress()
  /** By `logIdOf`. */
  readonly logs = new Map<string, LogTimeline>()
  #entryCounts = new Map<Broker, number>()

  /** Call after every event. */
  look(cluster: SimCluster): void {
    const event = cluster.world.scheduler.eventCount
    // A broker may have committed something in the event in which it stopped.
    for (const broker of cluster.running) {
      if (!this.#entryCounts.has(broker)) this.#entryCounts.set(broker, -1)
    }
    for (const [broker, seen] of this.#entryCounts) {
      const { entryCount } = cluster.node(broker.brokerId)
      if (cluster.broker(broker.brokerId) !== broker) this.#entryCounts.delete(broker)
      else if (seen === entryCount) continue
      else this.#entryCounts.set(broker, entryCount)
      this.metadata.saw(event, broker.quorum.image.position.offset)
      for (const replica of broker.partitions.all) this.#logOf(replica).look(event, replica)
    }
  }

  #logOf({ key, topicName, partitionIndex }: Replica): LogTimeline {
    const log = this.logs.get(key) ?? new LogTimeline(`${topicName}-${partitionIndex}`)
    this.logs.set(key, log)
    return log
  }
}
