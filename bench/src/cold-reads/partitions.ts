// Fills a topic of many small partitions, and replays it. It has a cluster of its own, because so
// many replicas would slow down the other rows.

import type { Brokers } from './brokers.ts'
import { balance, createTopics, measureReplay, replay } from './topics.ts'
import type { Turn } from './turn.ts'
import type { Source } from './volume.ts'

const partitionCount = 3_000
/** Each is a batch. */
const recordsPerPartition = 15
const recordBytes = 200
/** Newer records, which replace the topic's in the brokers' own memory. */
const newer = { count: 200, bytes: 500_000 }

export async function fillPartitions(brokers: Brokers): Promise<void> {
  const length = Math.ceil(partitionCount * brokers.settings.scale)
  await createTopics(brokers, { partitions: length, newer: 1 })
  await brokers.site.fillOnce(async () => {
    await using producer = brokers.kafka.producer()
    const value = Buffer.alloc(recordBytes, 'x')
    const messages = Array.from({ length }, (_, partition) => ({ partition, value }))
    for (let i = 0; i < recordsPerPartition; i++)
      await producer.send({ topic: 'partitions', messages })
    const large = [{ value: Buffer.alloc(newer.bytes, 'x') }]
    for (let i = 0; i < newer.count; i++) await producer.send({ topic: 'newer', messages: large })
  })
}

export async function partitionsTurn(brokers: Brokers, source: Source): Promise<Turn> {
  const { settings, site } = brokers
  const stored = Math.ceil(partitionCount * settings.scale) * recordsPerPartition
  await balance(brokers)
  return await measureReplay(brokers, {
    prepare: () => settings.volume.readFrom(source, site.directory, { hasManyFiles: true }),
    read: () => replay(brokers, 'partitions'),
    ...{ records: stored, recordBytes },
  })
}
