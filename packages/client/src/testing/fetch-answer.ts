// The fake cluster's Fetch handler. A response is read from the leader's log, may name a preferred
// read replica (KIP-392), and includes the transaction data that read_committed needs (KIP-98).

import { errorCodes, type FetchRequest, type FetchResponse, type ItemOf } from '@klamm/protocol'
import type { AnswerContext } from './default-answers.ts'
import { endpointsOf, errorOf, hintOf } from './partition-errors.ts'

const noTransactions = { lastStableOffset: -1, aborted: [] }

/** Waits until `minBytes` are available, a partition has an error, or `maxWaitMs` elapses. */
export async function fetchAnswer(
  request: FetchRequest,
  context: AnswerContext,
): Promise<FetchResponse> {
  const endMs = context.atMs + request.maxWaitMs
  for (;;) {
    const responses = request.topics.map(topic => fetchFrom(topic, request, context))
    const partitions = responses.flatMap(topic => topic.partitions)
    const bytes = partitions.reduce((sum, { records }) => sum + sizeOf(records), 0)
    const isDone = bytes >= request.minBytes || partitions.some(p => p.errorCode !== 0)
    const remainingMs = endMs - context.nowMs()
    if (isDone || remainingMs <= 0) {
      const nodeEndpoints = endpointsOf(partitions.map(p => p.currentLeader))
      // Session id 0: fetch sessions are unsupported, so each fetch lists all its partitions.
      return { throttleTimeMs: 0, errorCode: 0, sessionId: 0, responses, nodeEndpoints }
    }
    const appended = Promise.withResolvers<void>()
    using _listener = context.state.onAppend(() => appended.resolve())
    await Promise.race([appended.promise, context.sleep(remainingMs)])
  }
}

function sizeOf(records: readonly Uint8Array[] | null): number {
  return records === null ? 0 : records.reduce((sum, chunk) => sum + chunk.length, 0)
}

function fetchFrom(
  asked: ItemOf<FetchRequest['topics']>,
  request: FetchRequest,
  context: AnswerContext,
) {
  const isById = context.version >= 13
  const topic = context.state.find(isById ? '' : asked.topic, asked.topicId)
  const partitions = asked.partitions.map(each => {
    const partition = topic?.partitions[each.partition]
    const log = partition?.log
    const { state, brokerId } = context
    const isFollower = state.hasRacks && partition !== undefined && partition.leaderId !== brokerId
    let errorCode = isFollower
      ? 0
      : errorOf(topic, partition, context, isById, each.currentLeaderEpoch)
    const isInside =
      log !== undefined &&
      each.fetchOffset >= log.logStartOffset &&
      each.fetchOffset <= log.logEndOffset
    if (errorCode === 0 && !isInside) errorCode = errorCodes.OFFSET_OUT_OF_RANGE
    const nearer = isFollower ? -1 : state.nearerReplica(partition, request.rackId)
    const { lastStableOffset, aborted } = log?.transactions() ?? noTransactions
    const isReadCommitted = request.isolationLevel === 1
    const endOffset = isReadCommitted ? lastStableOffset : (log?.logEndOffset ?? -1)
    const maxBytes = Math.min(each.partitionMaxBytes, request.maxBytes)
    const isRead = errorCode === 0 && nearer < 0
    return {
      partitionIndex: each.partition,
      errorCode,
      highWatermark: log?.logEndOffset ?? -1,
      lastStableOffset,
      logStartOffset: log?.logStartOffset ?? -1,
      divergingEpoch: { epoch: -1, endOffset: -1 },
      currentLeader: hintOf(errorCode, partition),
      snapshotId: { endOffset: -1, epoch: -1 },
      abortedTransactions: isReadCommitted ? aborted : null,
      preferredReadReplica: nearer,
      records: isRead && log ? log.read(each.fetchOffset, maxBytes, endOffset) : [],
    }
  })
  return { topic: asked.topic, topicId: asked.topicId, partitions }
}
