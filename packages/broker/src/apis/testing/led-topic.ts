// A topic on an in-memory store, for tests of handlers that read and write partitions. This broker
// is the leader and only replica of partition 0. Broker 2 leads partition 1.

import { seededRandom } from '@klamm/base'
import { type Clock, silentLogger, untilAborted } from '@klamm/base/env'
import { type ErrorName, errorCodes } from '@klamm/protocol'
import { FetchSessionCache } from '../../fetch/core/fetch-session-cache.ts'
import { ParkedFetches } from '../../fetch/parked-fetches.ts'
import { ResponseMemory } from '../../network/response-memory.ts'
import { PartitionLookup } from '../../partition/lookup.ts'
import { brokers, openReplica, partitionImage, topicId } from '../../partition/testing/replica.ts'
import { unthrottled } from '../../partition/testing/unthrottled.ts'
import { ProduceQueue } from '../../produce/produce-queue.ts'
import { TransactionVerifier } from '../../produce/transaction-verifier.ts'
import { RecordWork } from '../../records/record-work.ts'
import { simulatedRecordWorker } from '../../records/record-worker.ts'
import type { BrokerServices } from '../services.ts'
import { metadataOf } from './metadata.ts'

export const maxQueuedProduceBytes = 256 * 1024 * 1024

export { topicId }

export const internalTopicId = 'aW50ZXJuYWwtdG9waWMtMA'

type Services = Pick<
  BrokerServices,
  | 'clock'
  | 'partitions'
  | 'confirmNotFenced'
  | 'metadata'
  | 'recordWork'
  | 'produceQueue'
  | 'fetchSessions'
  | 'parkedFetches'
  | 'replicationThrottle'
  | 'responseMemory'
  | 'maxFetchBytes'
  | 'staticConfigs'
>

export async function ledTopic(configs: Readonly<Record<string, string>> = {}) {
  const replica = await openReplica(configs)
  const { partition, clock } = replica
  partition.lead(partitionImage({ replicas: [1], isr: [1] }), brokers)
  const metadata = metadataOf([
    { name: 'orders', id: topicId, leaders: [1, 2] },
    { name: '__consumer_offsets', id: internalTopicId, leaders: [1] },
  ])
  const worker = simulatedRecordWorker(clock)
  const recordWork = new RecordWork({ clock, log: silentLogger }, worker)
  const { coordinator, verifier } = scriptedCoordinator(clock)
  const services: Services = {
    recordWork,
    produceQueue: new ProduceQueue(clock, recordWork, verifier, {
      maxQueuedBytes: maxQueuedProduceBytes,
      producers: { admit: () => true },
    }),
    clock,
    metadata,
    partitions: new PartitionLookup({
      image: () => metadata.image,
      partition: (id, index) => (index === 0 && id !== undefined ? partition : undefined),
    }),
    confirmNotFenced: async () => true,
    fetchSessions: new FetchSessionCache({
      maxPartitions: 100,
      maxSlots: 10,
      evictionMs: 120_000,
      random: seededRandom(1),
    }),
    maxFetchBytes: 55 * 1024 * 1024,
    staticConfigs: new Map(),
    parkedFetches: new ParkedFetches(),
    replicationThrottle: unthrottled,
    responseMemory: new ResponseMemory(1_000_000, clock),
  }
  return { ...replica, services, worker, coordinator }
}

/** A transaction coordinator in epoch 1 that gives `answers` in order, and then NONE. */
function scriptedCoordinator(clock: Clock) {
  const coordinator = { asked: [] as unknown[], answers: [] as Promise<ErrorName>[] }
  const verifier = new TransactionVerifier({
    clock,
    coordinatorOf: () => ({ brokerId: 2, coordinatorEpoch: 1 }),
    async send(_brokerId, { transactions }, signal) {
      coordinator.asked.push(...transactions)
      const answer = coordinator.answers.shift() ?? Promise.resolve<ErrorName>('NONE')
      const partitionErrorCode = errorCodes[await untilAborted(answer, signal)]
      const resultsByTransaction = transactions.map(({ transactionalId, topics }) => ({
        transactionalId,
        topicResults: topics.map(({ name, partitions }) => ({
          name,
          resultsByPartition: partitions.map(partitionIndex => ({
            partitionIndex,
            partitionErrorCode,
          })),
        })),
      }))
      return { throttleTimeMs: 0, errorCode: 0, resultsByTransaction, resultsByTopicV3AndBelow: [] }
    },
    signal: new AbortController().signal,
  })
  return { coordinator, verifier }
}
