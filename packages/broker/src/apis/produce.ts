// Produce (0): appends record batches.
//
// v3 accepts only record batches in format v2. v7 adds zstd (KIP-110). v8 adds per-record errors
// (KIP-467). v10 adds leader hints (KIP-951). v11 adds TRANSACTION_ABORTABLE. With v12, the broker
// adds the partition to the transaction (KIP-890). v13 adds topic ids (KIP-516). The broker
// supports v3 and later, but advertises versions from v0; see request/advertised-versions.ts.

import {
  type ErrorName,
  errorCodes,
  errorNameOf,
  Produce,
  type ProduceResponse,
} from '@klamm/protocol'
import { decompressionCredit } from '../limits.ts'
import { isInternalTopic } from '../metadata/index.ts'
import type { PartitionHooks } from '../partition/hooks.ts'
import type { Located } from '../partition/lookup.ts'
import type { Partition } from '../partition/partition.ts'
import type { AppendOutcome, ProduceTransaction } from '../produce/append.ts'
import { CloseConnection, type Handler, handler, noResponse } from '../request/handler.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import { leaderEndpoints, leaderHint } from './leader-hints.ts'
import { PendingResponses } from './pending-responses.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<
  BrokerServices,
  'clock' | 'partitions' | 'metadata' | 'recordWork' | 'produceQueue'
>
type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number]

/** One partition's part of the response, while it is being built. */
type MutablePartitionResponse = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] }

export const produce: Handler<Needs, typeof Produce> = handler({
  schema: Produce,
  versions: [3, 13],
  borrowsBytes: true,
  async handle(needs: Needs, context, request) {
    const { clock, partitions, metadata, recordWork, produceQueue } = needs
    const { acks } = request
    const { apiVersion } = context
    if (acks < -1 || acks > 1) return refusal(request, errorCodes.INVALID_REQUIRED_ACKS)
    const pending = new PendingResponses()
    const hints = new Set<number>()
    const isFirst = firstOccurrenceFilter()
    const credit = context.requestBytes * decompressionCredit.perRequestByte
    const options = {
      acks,
      origin: 'client',
      zstdIsAllowed: apiVersion >= 7,
      wallMs: clock.machineWallMs?.() ?? clock.wallMs(),
      transaction: transactionOf(request.transactionalId, apiVersion),
      budget: recordWork.budget(context.connectionId, credit),
    } as const
    const queued: Promise<void>[] = []
    const hooked: PartitionHooks[] = []
    const responses = request.topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index, records }) => {
        const located = partitions.find(apiVersion >= 13 ? topicId : undefined, name, index)
        const draft = newDraft(index)
        const chunk = records?.[0]
        if (context.listener === 'client' && isInternalTopic(located.topic?.name ?? '')) {
          // Clients must not write to internal topics: a record that the coordinator cannot parse
          // would stop every broker that becomes leader of the partition.
          fail(draft, 'INVALID_TOPIC_EXCEPTION', 'clients cannot produce to an internal topic')
        } else if (located.partition?.config.produceRefusal !== undefined) {
          fail(draft, 'INVALID_TOPIC_EXCEPTION', located.partition.config.produceRefusal)
        } else if (!isFirst(apiVersion >= 13 ? topicId : name, index)) {
          fail(draft, 'INVALID_REQUEST', 'duplicate partition in request')
        } else if (located.partition === undefined) fail(draft, located.error, undefined)
        else if (chunk === undefined) fail(draft, 'INVALID_RECORD', 'records must not be empty')
        else {
          const { partition } = located
          if (partition.hooks.afterProduce && context.listener === 'client')
            hooked.push(partition.hooks)
          const waiting = produceQueue.append(partition, chunk, options, outcome => {
            respondWhenStored(partition, outcome, acks, draft, pending)
          })
          if (waiting !== undefined) queued.push(waiting)
        }
        return draft
      }),
    }))
    // As in Kafka, the request's timeout applies to replication only.
    if (queued.length > 0) await Promise.all(queued)
    await pending.settled(clock, request.timeoutMs, context.signal)
    if (acks === 0) return withoutResponse(responses)
    if (hooked.length > 0 && options.transaction === undefined)
      await Promise.all(hooked.map(hooks => hooks.afterProduce?.()))
    // Add the current leader to each NOT_LEADER_OR_FOLLOWER error (KIP-951). Look the leader up
    // only now, because it may have changed while we waited for replication.
    for (const { name, topicId, partitionResponses } of responses) {
      for (const draft of partitionResponses) {
        if (draft.errorCode !== errorCodes.NOT_LEADER_OR_FOLLOWER) continue
        const isById = apiVersion >= 13
        addLeaderHint(
          draft,
          partitions.find(isById ? topicId : undefined, name, draft.index),
          hints,
        )
      }
    }
    const nodeEndpoints = leaderEndpoints(metadata.image, context.listenerName, hints)
    return { responses, throttleTimeMs: 0, nodeEndpoints }
  },
  refuse: refusal,
})

function transactionOf(
  transactionalId: string | null,
  apiVersion: number,
): ProduceTransaction | undefined {
  if (transactionalId === null || transactionalId === '') return undefined
  const transactionVersion = apiVersion >= 12 ? 2 : 1
  return { transactionalId, transactionVersion, knowsAbortable: apiVersion >= 11 }
}

function respondWhenStored(
  partition: Partition,
  outcome: AppendOutcome,
  acks: number,
  draft: MutablePartitionResponse,
  pending: PendingResponses,
): void {
  if (outcome.error !== 'NONE') {
    fail(draft, outcome.error, outcome.message)
    draft.recordErrors = outcome.recordErrors.map(({ batchIndex, message }) => ({
      batchIndex,
      batchIndexErrorMessage: message,
    }))
    return
  }
  const { baseOffset, endOffset, logAppendTimeMs } = outcome
  const dropped = partition.hooks.schedule?.droppedFrom(baseOffset)
  const settle = (error: ErrorName): void => {
    draft.errorCode = errorCodes[error]
    if (error !== 'NONE') return
    if (dropped !== undefined) draft.klammDropped = dropped
    draft.baseOffset = baseOffset
    draft.logAppendTimeMs = logAppendTimeMs
    draft.logStartOffset = partition.startOffset
  }
  const done = pending.add(settle, () => acks === -1 && partition.leader?.maximalIsr.length !== 1)
  // Wait even with acks=0, to apply backpressure to a producer that outpaces the disk.
  const giveUp =
    acks === -1 ? partition.whenCommitted(endOffset, done) : partition.whenDurable(endOffset, done)
  pending.onCancel(giveUp)
}

function addLeaderHint(
  draft: MutablePartitionResponse,
  { image }: Located,
  hints: Set<number>,
): void {
  draft.currentLeader = leaderHint(image)
  if (image !== undefined) hints.add(image.leader)
}

function fail(
  draft: MutablePartitionResponse,
  error: ErrorName,
  message: string | undefined,
): void {
  draft.errorCode = errorCodes[error]
  draft.errorMessage = message ?? null
}

/**
 * With acks=0 there is no response that could carry an error: closing the connection is how the
 * producer learns that its metadata are out of date.
 */
function withoutResponse(responses: ProduceResponse['responses']): typeof noResponse {
  for (const { partitionResponses } of responses) {
    for (const { errorCode } of partitionResponses) {
      if (errorCode === errorCodes.NONE) continue
      throw new CloseConnection(`a Produce request with acks=0 failed: ${errorNameOf(errorCode)}`)
    }
  }
  return noResponse
}

function newDraft(index: number): MutablePartitionResponse {
  return {
    index,
    errorCode: errorCodes.NONE,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors: [],
    klammDropped: [],
    errorMessage: null,
    currentLeader: leaderHint(undefined),
  }
}

function refusal(
  { topicData }: Parameters<typeof produce.refuse>[0],
  errorCode: number,
): ProduceResponse {
  const responses = topicData.map(({ name, topicId, partitionData }) => ({
    name,
    topicId,
    partitionResponses: partitionData.map(({ index }) => ({ ...newDraft(index), errorCode })),
  }))
  return { responses, throttleTimeMs: 0, nodeEndpoints: [] }
}
