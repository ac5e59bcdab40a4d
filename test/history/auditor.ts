// Queries the cluster's offsets while the clients run, and reads all records at the end. The
// results are recorded in the history.

import { type Admin, Kafka } from '@klamm/client'
import type { Place } from './clients/client.ts'
import { readBatch } from './clients/klamm.ts'
import type { PartitionOffset } from './event.ts'
import type { RecordedProcess } from './recorder.ts'

export class Auditor implements AsyncDisposable {
  readonly #topic: string
  readonly #kafka: Kafka
  readonly #admin: Admin
  readonly #process: RecordedProcess

  constructor({ recorder, bootstrapServers: brokers, topic }: Place) {
    this.#topic = topic
    this.#kafka = new Kafka({ brokers, clientId: 'auditor' })
    this.#admin = this.#kafka.admin()
    this.#process = recorder.process('auditor')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#admin.close()
    this.#process.end()
  }

  /** Queries the end offsets of the partitions. Returns an empty list if the query fails. */
  async ends(): Promise<readonly PartitionOffset[]> {
    const result = await this.#process.operation({ asksEnds: true }, async () => {
      const offsets = await this.#admin.fetchTopicOffsets(this.#topic)
      return { told: offsets.map(({ partition, high }) => [this.#name(partition), high] as const) }
    })
    return 'told' in result ? result.told : []
  }

  /** Queries a group's committed offsets. */
  async committed(groupId: string): Promise<void> {
    await this.#process.operation({ asksGroup: groupId }, async () => {
      const [found] = await this.#admin.fetchOffsets({ groupId, topics: [this.#topic] })
      const offsets = found?.partitions ?? []
      return {
        told: offsets.map(({ partition, offset }) => {
          return [this.#name(partition), Math.max(0, offset)] as const
        }),
      }
    })
  }

  /** Reads all records, after sending has finished. Resolves with the number of records. */
  async readAll(): Promise<number> {
    const ends = await this.ends()
    if (ends.length === 0) throw new Error(`could not fetch the end offsets of ${this.#topic}`)
    const names = ends.map(([name]) => name)
    this.#process.assign(names)
    const open = new Map(ends.filter(([, end]) => end > 0))
    const partitions = ends.map((_, partition) => ({ topic: this.#topic, partition }))
    await using consumer = this.#kafka.consumer({ partitions, fromBeginning: true })
    if (open.size > 0) {
      for await (const batch of consumer.batches()) {
        readBatch(batch, this.#process)
        const name = this.#name(batch.partition)
        if (batch.nextOffset >= (open.get(name) ?? 0)) open.delete(name)
        if (open.size === 0) break
      }
    }
    this.#process.complete(names)
    return ends.reduce((sum, [, end]) => sum + end, 0)
  }

  #name(partition: number): string {
    return `${this.#topic}-${partition}`
  }
}
