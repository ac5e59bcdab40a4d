// Replicas on broker 1 that follow broker 2, and a fake leader whose responses the test supplies.

import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import type { Fetch, FetchResponse, RequestOf } from '@klamm/protocol'
import { staticLayers } from '../../config/effective.ts'
import { topicConfig } from '../../config/topic-config.ts'
import { ReplicaLog } from '../../log/replica-log.ts'
import { TopicTraffic } from '../../metrics/topic-traffic.ts'
import { Partition } from '../../partition/partition.ts'
import { batchOf, partitionImage, topicId } from '../../partition/testing/replica.ts'
import { MemoryEngine } from '../../storage/engine/memory-engine.ts'
import { openSegmentStore } from '../../storage/segments/segment-store.ts'

export { topicId }

type Request = RequestOf<typeof Fetch>
type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/** Opens the first `count` partitions of `orders`, as neither leaders nor followers. */
export async function openReplicas(count: number) {
  const clock = new TestClock()
  const store = await openSegmentStore(new MemoryEngine(), {
    log: silentLogger,
    onFailure(error) {
      throw error
    },
  })
  const partitions = Array.from({ length: count }, (_, partitionIndex) => {
    return new Partition({
      topicId,
      topicName: 'orders',
      partitionIndex,
      brokerId: 1,
      log: new ReplicaLog(store.log(`${topicId}-${partitionIndex}`), clock),
      config: topicConfig(new Map(), staticLayers(new Map())),
      clock,
      logger: silentLogger,
      replicaLagTimeMaxMs: 30_000,
      traffic: new TopicTraffic(),
      diskRejection: () => undefined,
      propose: () => {},
      onCorruption: () => {},
    })
  })
  return { clock, partitions }
}

/** Makes the partition follow broker 2 in this leader epoch. */
export function follow(partition: Partition, leaderEpoch: number): void {
  partition.follow(partitionImage({ leader: 2, leaderEpoch }))
}

/** A batch as the leader stores it. */
export function ledBatch(baseOffset: number, partitionLeaderEpoch: number, values = ['a']) {
  return batchOf({ baseOffset, partitionLeaderEpoch, values })
}

interface Asked {
  readonly body: Request
  readonly resolve: (response: FetchResponse) => void
  readonly reject: (error: unknown) => void
}

/** A fake channel to broker 2. It records requests in `asked`, and the test responds to them. */
export class ScriptedLeader {
  readonly asked: Asked[] = []
  readonly brokerId = 2
  /** The number of empty fetches that the follower sent to end its pending long poll. */
  releases = 0

  request(_schema: unknown, _version: number, body: Request, signal: AbortSignal) {
    const { promise, resolve, reject } = Promise.withResolvers<FetchResponse>()
    signal.addEventListener('abort', () => reject(signal.reason))
    const isRelease = body.sessionId === 0 && body.topics.length === 0
    if (isRelease) {
      this.releases += 1
      resolve(response([], 0))
    } else this.asked.push({ body, resolve, reject })
    return promise
  }

  /** The partitions of the last request, each as `partition@fetchOffset/leaderEpoch`. */
  get lastAsked(): readonly string[] {
    const { body } = this.#last()
    return body.topics.flatMap(({ partitions }) =>
      partitions.map(
        ({ partition, fetchOffset, currentLeaderEpoch }) =>
          `${partition}@${fetchOffset}/${currentLeaderEpoch}`,
      ),
    )
  }

  get lastBody(): Request {
    return this.#last().body
  }

  /** Responds to the last request. */
  answer(partitions: readonly Partial<PartitionAnswer>[], sessionId = 0, errorCode = 0): void {
    this.#last().resolve({ ...response(partitions, sessionId), errorCode })
  }

  /** Sends an empty response to the last request of the given fetch session. */
  answerIdle(sessionId: number): void {
    const asked = this.asked.findLast(({ body }) => body.sessionId === sessionId)
    asked?.resolve(response([], sessionId))
  }

  fail(error: unknown): void {
    this.#last().reject(error)
  }

  #last(): Asked {
    const last = this.asked.at(-1)
    if (last === undefined) throw new Error('the follower has sent no request')
    return last
  }
}

function response(
  partitions: readonly Partial<PartitionAnswer>[],
  sessionId: number,
): FetchResponse {
  const told = partitions.map(answer => ({
    partitionIndex: 0,
    errorCode: 0,
    highWatermark: 0,
    lastStableOffset: 0,
    logStartOffset: 0,
    divergingEpoch: { epoch: -1, endOffset: -1 },
    currentLeader: { leaderId: -1, leaderEpoch: -1 },
    snapshotId: { endOffset: -1, epoch: -1 },
    abortedTransactions: null,
    preferredReadReplica: -1,
    records: null,
    ...answer,
  }))
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    sessionId,
    responses: told.length === 0 ? [] : [{ topic: '', topicId, partitions: told }],
    nodeEndpoints: [],
  }
}
