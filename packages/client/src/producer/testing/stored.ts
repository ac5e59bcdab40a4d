// Helpers for the producer's tests that read the fake cluster's logs and build Produce responses.

import {
  type ErrorName,
  errorCodes,
  type ProduceRequest,
  type ProduceResponse,
  readRecords,
  type StoredRecord,
} from '@klamm/protocol'
import type { FakeCluster } from '../../testing/fake-cluster.ts'
import type { ProducerMessage } from '../messages.ts'

export function stored(fake: FakeCluster, topic: string, partition = 0): StoredRecord[] {
  return fake.batches(topic, partition).flatMap(batch => [...readRecords(batch)])
}

/** The values as text. */
export function values(fake: FakeCluster, topic: string, partition = 0): (string | null)[] {
  return stored(fake, topic, partition).map(({ value }) => value && text(value))
}

export const text = (bytes: Uint8Array | null): string => {
  return new TextDecoder().decode(bytes ?? undefined)
}

/** Builds messages with the values `v0`, `v1` and so on. */
export function numbered(count: number, more: Partial<ProducerMessage> = {}): ProducerMessage[] {
  return Array.from({ length: count }, (_, i) => ({ value: `v${i}`, ...more }))
}

type PartitionAnswer = ProduceResponse['responses'][number]['partitionResponses'][number]

/** Builds a response with the same error for every partition in the request. */
export function refusal(
  request: ProduceRequest,
  error: ErrorName,
  more: Partial<PartitionAnswer> = {},
  whole: Partial<ProduceResponse> = {},
): ProduceResponse {
  return {
    responses: request.topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({
        index,
        errorCode: errorCodes[error],
        baseOffset: -1,
        logAppendTimeMs: -1,
        logStartOffset: -1,
        recordErrors: [],
        klammDropped: [],
        errorMessage: null,
        currentLeader: { leaderId: -1, leaderEpoch: -1 },
        ...more,
      })),
    })),
    throttleTimeMs: 0,
    nodeEndpoints: [],
    ...whole,
  }
}

/** Appends the request's batches as the leader would, to simulate a lost response. */
export async function storeSilently(
  fake: FakeCluster,
  topic: string,
  request: ProduceRequest,
): Promise<void> {
  // Wait until the default handler has appended the earlier requests.
  await Promise.resolve()
  for (const { partitionData } of request.topicData) {
    for (const { index, records } of partitionData) {
      for (const batch of records ?? []) fake.append(topic, index, batch)
    }
  }
}
