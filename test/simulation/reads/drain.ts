// Drains a backlog under generated fetch settings. Every record arrives once and in order, and only
// a fetch that lacks minBytes at the end of all logs waits (STO-15).

import { type Random, zeroUuid } from '@klamm/base'
import type { Kafka } from '@klamm/client'
import {
  type FetchRequest,
  type FetchResponse,
  isControlBatch,
  readBatchHeader,
  readRecords,
  splitBatches,
} from '@klamm/protocol'
import { demand } from '../violation.ts'

export function settingsOf(random: Random) {
  const sizes = [0, 1, 5_000, 50_000, 1 << 20, 50 << 20]
  return {
    minBytes: random.pick(sizes),
    maxBytes: random.pick(sizes),
    partitionMaxBytes: random.pick(sizes),
    maxWaitMs: random.pick([0, 500, 500, 2_000]),
    version: random.pick([4, 7, 11, 12, 13, 17]),
    wantsSession: random.chance(0.6),
    isolationLevel: random.below(2),
    hasTransactions: random.chance(0.5),
    partitionCount: random.pick([1, 3, 20]),
    valueSizes: random.pick([[10], [2_000], [30_000], [10, 2_000, 30_000]]),
  }
}

export type Settings = ReturnType<typeof settingsOf>

export interface Backlog {
  readonly topic: string
  readonly topicId: string
  /** By partition, what the isolation level may read. A broker also returns aborted records. */
  readonly values: readonly (readonly string[])[]
  /** Aborts the open transaction. */
  readonly close: () => Promise<void>
}

/** Writes about 60 batches. With transactions, some are aborted, and the last stays open. */
export async function fill(
  kafka: Kafka,
  topic: string,
  { partitionCount, valueSizes, hasTransactions, isolationLevel }: Settings,
  random: Random,
): Promise<Backlog> {
  const admin = kafka.admin()
  const topics = [{ topic, numPartitions: partitionCount, replicationFactor: 1 }]
  await admin.createTopics({ topics })
  const producer = kafka.producer(hasTransactions ? { transactionalId: topic } : {})
  const values = Array.from({ length: partitionCount }, (): string[] => [])
  const send = async (sender: Pick<typeof producer, 'send'>, isReadable: boolean) => {
    const messages = values.flatMap((own, partition) =>
      Array.from(
        { length: partition === 0 || random.chance(0.8) ? 1 + random.below(2) : 0 },
        () => {
          const value = `${partition} ${own.length} `.padEnd(random.pick(valueSizes), 'x')
          if (isReadable) own.push(value)
          return { partition, value }
        },
      ),
    )
    await sender.send({ topic, messages })
  }
  for (let i = 0; i < 60 / partitionCount; i += 3) {
    const transaction = hasTransactions ? await producer.beginTransaction() : undefined
    for (let n = 0; n < 3; n++) await send(transaction ?? producer, true)
    await (random.chance(0.3) ? transaction?.abort() : transaction?.commit())
  }
  const open = hasTransactions ? await producer.beginTransaction() : undefined
  if (open !== undefined) await send(open, isolationLevel === 0)
  const [described] = await admin.describeTopics([topic])
  const close = async (): Promise<void> => {
    await open?.abort()
    await producer.close()
  }
  return { topic, topicId: described?.topicId ?? zeroUuid, values, close }
}

/** One fetch of a drain. */
export interface Fetched {
  readonly sizeBytes: number
  readonly elapsedMs: number
  /** Whether a limit has stopped it, or it has minBytes. */
  readonly hadBacklog: boolean
}

export interface Link {
  readonly fetch: (version: number, request: FetchRequest) => Promise<FetchResponse>
  readonly nowMs: () => number
}

/** Fetches until all logs are read, and checks the records and the size limits. */
export async function drain(link: Link, backlog: Backlog, settings: Settings): Promise<Fetched[]> {
  const { version, minBytes, maxBytes, partitionMaxBytes, isolationLevel } = settings
  const logs = backlog.values.map((_, partition) => {
    return { partition, offset: 0, endOffset: -1, values: [] as string[] }
  })
  const check = (holds: boolean, what: string): void =>
    demand('STO-15', holds, () => `${what}, with ${JSON.stringify(settings)}`)
  const fetches: Fetched[] = []
  let session = { sessionId: 0, sessionEpoch: settings.wantsSession ? 0 : -1 }
  for (let asked = logs, hasMore = true; hasMore;) {
    const startMs = link.nowMs()
    const response = await link.fetch(version, requestOf(backlog, settings, session, asked))
    const elapsedMs = link.nowMs() - startMs
    check(response.errorCode === 0, `the fetch has error ${response.errorCode}`)
    let [sizeBytes, batchCount] = [0, 0]
    const moved: typeof logs = []
    for (const data of response.responses.flatMap(({ partitions }) => partitions)) {
      const log = logs[data.partitionIndex] as (typeof logs)[number]
      check(data.errorCode === 0, `partition ${log.partition} has error ${data.errorCode}`)
      log.endOffset = isolationLevel === 1 ? data.lastStableOffset : data.highWatermark
      const [firstCount, firstBytes] = [batchCount, sizeBytes]
      for (const bytes of [data.records ?? []].flat()) {
        for (const batch of splitBatches(bytes)) {
          const header = readBatchHeader(batch)
          check(header.baseOffset === log.offset, `${header.baseOffset} comes for ${log.offset}`)
          log.offset += header.lastOffsetDelta + 1
          sizeBytes += batch.length
          batchCount += 1
          if (isControlBatch(header)) continue
          for (const { value } of readRecords(batch)) log.values.push(`${Buffer.from(value ?? [])}`)
        }
      }
      if (batchCount === firstCount) continue
      moved.push(log)
      check(batchCount === 1 || sizeBytes - firstBytes <= partitionMaxBytes, 'a read is too large')
    }
    check(batchCount === 1 || sizeBytes <= maxBytes, `a response has ${sizeBytes} bytes`)
    check(batchCount > 0, 'a fetch with a backlog is empty')
    hasMore = logs.some(({ offset, endOffset }) => offset !== endOffset)
    const hadBacklog = hasMore || sizeBytes >= Math.min(minBytes, maxBytes)
    fetches.push({ sizeBytes, elapsedMs, hadBacklog })
    if (response.sessionId === 0) continue
    session = { sessionId: response.sessionId, sessionEpoch: session.sessionEpoch + 1 }
    asked = moved
  }
  for (const { partition, values } of logs) {
    check(
      `${values}` === `${backlog.values[partition]}`,
      `partition ${partition} has other records`,
    )
  }
  return fetches
}

function requestOf(
  { topic, topicId }: Backlog,
  { minBytes, maxBytes, partitionMaxBytes, maxWaitMs, isolationLevel, version }: Settings,
  session: { sessionId: number; sessionEpoch: number },
  logs: readonly { partition: number; offset: number }[],
): FetchRequest {
  const partitions = logs.map(({ partition, offset }) => ({
    ...{ partition, fetchOffset: offset, partitionMaxBytes, replicaDirectoryId: zeroUuid },
    ...{ currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 },
    highWatermark: Number.MAX_SAFE_INTEGER,
  }))
  return {
    ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } },
    ...{ minBytes, maxBytes, maxWaitMs, isolationLevel, forgottenTopicsData: [], rackId: '' },
    ...(version < 7 ? { sessionId: 0, sessionEpoch: -1 } : session),
    topics: [{ topic, topicId, partitions }],
  }
}
