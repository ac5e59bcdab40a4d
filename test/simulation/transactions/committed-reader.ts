// Fetches at read_committed from any replica and any offset, with small responses, and filters the
// records as clients do. Sometimes it deletes records, even those of an open transaction.

import { zeroUuid } from '@klamm/base'
import {
  DeleteRecords,
  Fetch,
  type FetchResponse,
  isControlBatch,
  readMarker,
  splitBatches,
} from '@klamm/protocol'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { readBatch, recordsOf } from '../checkers/log-reading.ts'
import { RawClient, type RawClientOptions } from '../raw/raw-client.ts'
import type { Place } from './transaction-requests.ts'

export interface CommittedReaderOptions extends RawClientOptions {
  readonly places: readonly Place[]
  /** The partitions whose records it may delete. */
  readonly deletable: readonly Place[]
  readonly ghost: Ghost
  readonly checkers: Pick<Checkers, 'committedEnd' | 'readCommitted'>
}

type Fetched = FetchResponse['responses'][number]['partitions'][number]

const meanPauseMs = 250
const deleteChance = 0.05

export class CommittedReader {
  readonly failures: unknown[] = []
  readonly #options: CommittedReaderOptions
  readonly #client: RawClient
  #isStopped = false
  #loop: Promise<void> | undefined

  constructor(options: CommittedReaderOptions) {
    this.#options = options
    this.#client = new RawClient(options)
  }

  start(): void {
    this.#loop = this.#run().catch((error: unknown) => {
      this.failures.push(error)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    this.#client.close()
  }

  async #run(): Promise<void> {
    const { env, random, places, deletable } = this.#options
    while (!this.#isStopped) {
      await env.clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (deletable.length > 0 && random.chance(deleteChance))
        await this.#delete(random.pick(deletable))
      else await this.#fetch(random.pick(places))
    }
  }

  /** A random offset, usually near the log end, where the open transactions are. */
  #anyOffset({ topicId, partition }: Place): number {
    const { random, checkers } = this.#options
    return Math.round(checkers.committedEnd(topicId, partition) * (1 - random.float() ** 3))
  }

  async #fetch(place: Place): Promise<void> {
    const { random, checkers } = this.#options
    const { topic, topicId, partition } = place
    const fetchOffset = this.#anyOffset(place)
    const maxBytes = random.pick([1, 400, 100_000])
    const unused = {
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      highWatermark: -1,
    }
    const wanted = {
      partition,
      fetchOffset,
      partitionMaxBytes: maxBytes,
      replicaDirectoryId: zeroUuid,
      ...unused,
    }
    const request = {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: -1, replicaEpoch: -1 },
      maxWaitMs: random.pick([0, 300]),
      minBytes: 1,
      maxBytes,
      isolationLevel: 1,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic, topicId: zeroUuid, partitions: [wanted] }],
      forgottenTopicsData: [],
      rackId: '',
    }
    const client = this.#client
    const response = await client.ask(client.anyBroker(), connection =>
      connection.request(Fetch, 12, request),
    )
    const fetched = response?.responses[0]?.partitions[0]
    if (fetched?.errorCode !== 0) return
    const { offsets, endOffset } = delivered(fetched)
    if (endOffset > 0) checkers.readCommitted(topicId, partition, fetchOffset, endOffset, offsets)
  }

  async #delete(place: Place): Promise<void> {
    const { topic, topicId, partition } = place
    const leader = (await this.#client.topic(topic))?.leaders.get(partition)
    if (leader === undefined) return
    const offset = this.#anyOffset(place)
    this.#options.ghost.deletionAsked(topicId, partition, offset)
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, offset }] }]
    await this.#client.ask(leader, connection =>
      connection.request(DeleteRecords, 2, { topics, timeoutMs: 500 }),
    )
  }
}

function delivered({ records, abortedTransactions }: Fetched) {
  const waiting = (abortedTransactions ?? []).toSorted((a, b) => a.firstOffset - b.firstOffset)
  const skipped = new Set<number>()
  const offsets = new Set<number>()
  let endOffset = 0
  for (const batch of (records ?? []).flatMap(splitBatches).map(readBatch)) {
    const { header, bytes } = batch
    endOffset = batch.endOffset
    while ((waiting[0]?.firstOffset ?? endOffset) < endOffset) {
      skipped.add(waiting.shift()?.producerId ?? -1)
    }
    if (isControlBatch(header)) {
      if (readMarker(bytes, header)?.isCommit === false) skipped.delete(header.producerId)
    } else if (!skipped.has(header.producerId)) {
      for (const { offset } of recordsOf(batch)) offsets.add(offset)
    }
  }
  return { offsets, endOffset }
}
