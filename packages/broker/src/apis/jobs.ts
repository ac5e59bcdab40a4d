// AlterJobs (10002), ClaimJobs (10003) and DescribeJobs (10004), Klamm only: the requests to the
// leader of a job store. Sent by the queue client, and AlterJobs also between brokers.
// Version 1 of the first two carries the data of large jobs as bytes.

import { Buffer } from 'node:buffer'
import {
  AlterJobs,
  attachData,
  ClaimJobs,
  DescribeJobs,
  detachData,
  errorCodes,
  type JobsRequest,
  type JobsResponse,
  KafkaError,
} from '@klamm/protocol'
import {
  type ClaimJobsResult,
  continuesBulkAction,
  type EnqueuedJob,
  type FlowNode,
  type JobOperation,
  type JobOutcome,
  type JobQuery,
  type JobRefusal,
  jobLimits,
  type StepWait,
} from '@klamm/protocol/jobs'
import { queueNameOf } from '@klamm/protocol/queue-name'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import { topicValue } from '../config/effective.ts'
import { isTrue, numberOf } from '../config/topic-config.ts'
import { bullmqQueryShape, bullmqWaitShape, commandShape } from '../jobs/bullmq/core/requests.ts'
import { recordRefusal } from '../jobs/rules/adding.ts'
import { isEnqueuedJob } from '../jobs/rules/effects.ts'
import { answer, briefSummaryOf, listInSteps } from '../jobs/rules/queries.ts'
import { isFiltered, jobsPerTurn } from '../jobs/rules/selection.ts'
import { alterJobs as alter } from '../jobs/rules/sessions.ts'
import {
  alterShape,
  claimNameShape,
  claimShape,
  operationShapeWith,
  outcomeShape,
  queryShapeWith,
} from '../jobs/serving/core/requests.ts'
import { refusalOf, type Shape } from '../jobs/serving/core/shapes.ts'
import { isInboxBacklog } from '../jobs/serving/inbox-barrier.ts'
import { logSchedulerChanges } from '../jobs/serving/scheduler-log.ts'
import { partitionOfKey } from '../jobs/state/placement.ts'
import type { Store } from '../jobs/state/store.ts'
import type { Leading, StoreReplica } from '../jobs/store-replica.ts'
import { brokerLayers } from '../metadata/index.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import { jobChanges } from '../security/audit/job-changes.ts'
import {
  mayAddJobs,
  mayAlter,
  mayAwait,
  mayQuery,
  mayWork,
} from '../security/authorization/job-access.ts'
import { erasureRefusal, links, purge, purged } from './job-erasure.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<
  BrokerServices,
  | 'audit'
  | 'backups'
  | 'brokerId'
  | 'jobStores'
  | 'log'
  | 'metadata'
  | 'pacer'
  | 'partitions'
  | 'purges'
  | 'staticConfigs'
>
/** May put bytes into `data`, the field of the response. */
type Serve = (
  needs: Needs,
  context: RequestContext,
  request: JobsRequest,
  data: Uint8Array[],
) => Promise<unknown>

const operationShape = operationShapeWith(commandShape)
const queryShape = queryShapeWith(bullmqQueryShape, bullmqWaitShape)
const noBody = new Uint8Array(0)

function refuse(_request: JobsRequest, errorCode: number): JobsResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage: null,
    partitionCount: 0,
    body: noBody,
    data: [],
  }
}

function handlerOf(serve: Serve) {
  return async (needs: Needs, context: RequestContext, request: JobsRequest) => {
    try {
      const data: Uint8Array[] = []
      const body = Buffer.from(JSON.stringify(await serve(needs, context, request, data)))
      const partitionCount =
        needs.metadata.image.topics.byName(request.topic)?.partitions.length ?? 0
      return {
        throttleTimeMs: 0,
        errorCode: errorCodes.NONE,
        // Without an error, the message is a warning.
        errorMessage: needs.staticConfigs.get('klamm.queue.warning') ?? null,
        partitionCount,
        body,
        data,
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return { ...refuse(request, errorCodes[error.errorName]), errorMessage: error.message }
    }
  }
}

export const alterJobs = handler({
  schema: AlterJobs,
  borrowsBytes: true,
  pacesItself: true,
  versions: [0, 1],
  refuse,
  handle: handlerOf(async (needs, context, request) => {
    const { access, listener } = context
    const body = parse(request, alterShape, listener === 'peer')
    if (body.session !== undefined && body.sequence === undefined) {
      throw new KafkaError('INVALID_REQUEST', 'a request with a session must have a sequence')
    }
    if (request.data.length > 0 && !attachData(body.operations.map(addedBy), request.data)) {
      throw new KafkaError('INVALID_REQUEST', 'each item of data must belong to one added job')
    }
    const operations = body.operations.map(
      (each): JobOperation | JobRefusal =>
        refusalOf(operationShape, each, 'operation') ??
        erasureRefusal(needs, request, each) ??
        withRoutes(needs, each),
    )
    const valid = operations.filter((each): each is JobOperation => !('refused' in each))
    const group = groupOf(needs, request.topic)
    const audit = (outcome: Parameters<typeof jobChanges>[2]): void => {
      const items = access.isEnforced ? jobChanges(request.topic, operations, outcome) : []
      if (items.length > 0) needs.audit(AlterJobs.name, context, items)
    }
    if (access.isEnforced && !valid.every(each => mayAlter(access, request.topic, group, each))) {
      audit('TOPIC_AUTHORIZATION_FAILED')
      throw denied(request)
    }
    const subscribes = valid.some(({ op }) => ['subscribe', 'replay', 'passedOver'].includes(op))
    const denial = subscribes && (sourceDenial(access, request) ?? groupDenial(access, request))
    if (denial) {
      audit(denial.errorName)
      throw denial
    }
    for (const each of valid) {
      if (each.op === 'flow') for (const node of each.nodes) checkTarget(needs, node)
      if ((each.op === 'deliver' || each.op === 'feed') && listener !== 'peer')
        throw denied(request)
    }
    const isBulk = valid.length > 0 && valid.every(continuesBulkAction)
    if (isBulk) await needs.pacer.turn(context.signal)
    else needs.pacer.noteRequest(context.requestBytes)
    const replica = replicaOf(needs, request)
    const isForwarded = valid[0]?.op === 'feed'
    const { leader, inbox } = readyIn(replica) ?? (await replica.whenLeading(isForwarded))
    const moved = inbox.beforeChanges(valid)
    if (moved !== undefined) await moved
    const arriving = listener !== 'peer' && replica.leading?.arrivals.whenAdmitted('here')
    if (arriving) await arriving
    // Messages are parsed only on a full disk. Their outbox sends them again.
    const isFull = valid[0]?.op === 'deliver' && leader.writeError('client') !== undefined
    const adds = valid.some(isFull ? deliversEnqueued : isAdd)
    const error = leader.writeError(adds ? 'client' : 'coordinator')
    if (error !== undefined) throw error
    const { mark } = leader
    // Output and invoked jobs must not use the space that jobs need to end. The rest goes on.
    const noSpace = valid.some(needsSpace) ? leader.spaceRefusal() : undefined
    const admitted = noSpace ? operations.map(each => (isWrite(each) ? noSpace : each)) : operations
    const work = (store: Store) => alter(store, { ...body, operations: admitted, noSpace })
    const results = isBulk ? leader.changeInBackground(work) : leader.change(work)
    if (results === undefined)
      throw new KafkaError('REQUEST_TIMED_OUT', 'the request was overtaken')
    await leader.settled(mark)
    audit(results)
    logSchedulerChanges(needs.log, request.topic, operations, results)
    return results
  }),
})

export const claimJobs = handler({
  schema: ClaimJobs,
  borrowsBytes: true,
  versions: [0, 1],
  refuse,
  handle: handlerOf(async (needs, { access, signal, apiVersion, owner }, request, data) => {
    const checkAccess = (): void => {
      if (!access.isEnforced || mayWork(access, request.topic, groupOf(needs, request.topic)))
        return
      const message = `not authorized to read the group of the queue ${request.topic}`
      throw new KafkaError('GROUP_AUTHORIZATION_FAILED', message)
    }
    checkAccess()
    const body = parse(request, claimShape)
    const refusalFor = (outcome: JobOutcome): JobRefusal | undefined => {
      const invalid = refusalOf(outcomeShape, outcome, 'outcome')
      if (invalid === undefined && outcome.is === 'completed') {
        return outcome.enqueued && enqueuedRefusal(needs, access, outcome.enqueued)
      }
      if (invalid !== undefined || outcome.is !== 'suspended') return invalid
      const wait = outcome.waits.find(w => w.kind === 'invoke' && !mayAwait(access, w))
      const message = `not authorized to add the job of step ${wait?.name} to its queue, or with a jobId to read its result`
      return wait && { refused: 'INVALID_REQUEST', message }
    }
    const outcomes = (body.outcomes ?? []).map(each => {
      const refusal = refusalFor(each)
      if (refusal === undefined) {
        if (each.is === 'completed' && each.enqueued !== undefined) {
          return { ...each, enqueued: each.enqueued.map(job => routed(needs, job)) }
        }
        if (each.is !== 'suspended') return each
        return { ...each, waits: routedWaits(needs, each.waits) }
      }
      const claim = (each as JobOutcome | null)?.claim
      return { ...refusal, claim: claimNameShape(claim) === undefined ? claim : undefined }
    })
    const replica = replicaOf(needs, request)
    if (replica.partition.config.isBullmqQueue) {
      const message = `BullMQ has created the queue ${request.topic}; use its Worker`
      throw new KafkaError('INVALID_REQUEST', message)
    }
    if (body.followers !== undefined) checkHasState(needs, request.topic)
    const { claims, leader } = readyIn(replica) ?? (await replica.whenLeading())
    checkSource(access, request, leader.store)
    const result = await claims.handle({ ...body, outcomes, owner }, signal)
    if (needs.backups?.claims !== undefined) await needs.backups.claims.save(result, signal)
    checkAccess()
    checkSource(access, request, leader.store)
    return apiVersion === 0 ? result : detached(result, data)
  }),
})

export const describeJobs = handler({
  schema: DescribeJobs,
  pacesItself: true,
  versions: [0, 0],
  refuse,
  handle: handlerOf(async (needs, { access, signal }, request) => {
    const query = parse(request, queryShape)
    if (!mayQuery(access, request.topic, query)) throw denied(request)
    if (query.op === 'purge') return purge(needs, access, request.topic, query)
    if (query.op === 'purged') return await purged(needs, access, request.topic, query, signal)
    if (query.op === 'links') return await links(needs, access, request.topic, signal)
    if (continuesScan(query)) await needs.pacer.turn(signal)
    else needs.pacer.noteRequest(0)
    const replica = replicaOf(needs, request)
    const { leader, watches, bullmq, inbox } = readyIn(replica) ?? (await replica.whenLeading())
    if (bullmq === undefined && (query.op === 'bullmq' || query.op === 'bullmqWait')) {
      const problem = `the queue ${request.topic} exists, but was not created for BullMQ`
      throw new KafkaError('INVALID_REQUEST', `${problem}; choose another name or prefix`)
    }
    const showsJobs = !['summary', 'statistics', 'declarations', 'messages', 'related'].includes(
      query.op,
    )
    const moved = inbox.beforeQuery(query)
    if (moved !== undefined) await moved
    const arriving = replica.leading?.arrivals.whenAdmitted('here')
    if (arriving) await arriving
    const { mark } = leader
    // Produced records and due jobs must be in the answer.
    if (leader.writeError() === undefined) leader.change(() => undefined)
    replica.leading?.claims.confirmOutcomes()
    let result: unknown
    if (query.op === 'watch') result = await watches.handle(query)
    else if (query.op === 'bullmqWait') result = await bullmq?.handle(query.wait, signal)
    else {
      const isBrief = query.op === 'summary' && !mayReadJobs(access, request, leader.store)
      if (query.op === 'list') result = await listInTurns(needs, leader, query, signal)
      else result = leader.view(store => (isBrief ? briefSummaryOf(store) : answer(store, query)))
      needs.jobStores.trimCache()
      await leader.settled(mark)
    }
    if (!mayQuery(access, request.topic, query)) throw denied(request)
    if (showsJobs) checkSource(access, request, leader.store)
    return result
  }),
})

/** Whether this is a later request of a search, a count or an export. */
function continuesScan(query: JobQuery): boolean {
  if ((query.op !== 'list' && query.op !== 'count') || query.cursor === undefined) return false
  return query.op === 'count' || isFiltered(query) || query.limit >= jobsPerTurn.read
}

async function listInTurns(
  { pacer }: Needs,
  leader: Leading['leader'],
  query: JobQuery<'list'>,
  signal: AbortSignal,
): Promise<unknown> {
  const steps = listInSteps(leader.store, query)
  for (;;) {
    const step = leader.view(() => steps.next())
    if (step.done === true) return step.value
    await (isFiltered(query) ? pacer.turn(signal) : leader.clock.sleep(0, signal))
  }
}

/** The operation has not been checked yet. */
function addedBy(operation: JobOperation | null): unknown {
  return operation?.op === 'add' ? operation.job : undefined
}

function detached(result: ClaimJobsResult, data: Uint8Array[]): object {
  return { ...result, jobs: result.jobs.map(job => detachData(job, data)) }
}

function isWrite(operation: JobOperation | JobRefusal): boolean {
  return 'op' in operation && operation.op === 'write'
}

function needsSpace(operation: JobOperation): boolean {
  if (operation.op !== 'startWaits') return isWrite(operation)
  return operation.waits.some(({ kind }) => kind === 'invoke')
}

function isAdd(operation: JobOperation): boolean {
  if (operation.op === 'feed') return isInboxBacklog(operation)
  const name = operation.op === 'bullmq' ? operation.command.do : operation.op
  return name === 'add' || name === 'flow' || name === 'runScheduler'
}

function deliversEnqueued(operation: JobOperation): boolean {
  return operation.op === 'deliver' && isEnqueuedJob(operation.message)
}

function parse<T>({ body, data }: JobsRequest, shape: Shape<T>, isUnlimited = false): T {
  const { requestLength } = jobLimits
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length)
  const text = isUnlimited || body.length <= 3 * requestLength ? bytes.toString() : undefined
  const dataBytes = data.reduce((sum, { length }) => sum + length, 0)
  if (text === undefined || (text.length + dataBytes > requestLength && !isUnlimited)) {
    const message = `the request has ${body.length + dataBytes} bytes, but the limit is ${requestLength}`
    throw new KafkaError('MESSAGE_TOO_LARGE', message)
  }
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new KafkaError('INVALID_REQUEST', 'the body of the request must be JSON')
  }
  const refusal = refusalOf(shape, value, 'request')
  if (refusal !== undefined) throw new KafkaError(refusal.refused, refusal.message)
  return value as T
}

function replicaOf({ partitions, jobStores }: Needs, request: JobsRequest): StoreReplica {
  const { topic, partitionIndex } = request
  const { partition, error } = partitions.find(undefined, topic, partitionIndex)
  if (partition === undefined) {
    throw new KafkaError(error, `this broker has no replica of partition ${partitionIndex}`)
  }
  const replica = jobStores.replicaOf(partition)
  if (replica === undefined) throw notAStore(topic)
  return replica
}

function readyIn({ leading }: StoreReplica): Leading | undefined {
  return leading?.leader.isReady === true ? leading : undefined
}

function groupOf({ metadata }: Needs, topic: string): string {
  return metadata.image.configs.of('topic', topic).get('klamm.queue.group')?.trim() ?? topic
}

function withRoutes(needs: Needs, given: JobOperation): JobOperation {
  if (given.op === 'flow') return { ...given, nodes: given.nodes.map(node => routed(needs, node)) }
  return given.op === 'startWaits' ? { ...given, waits: routedWaits(needs, given.waits) } : given
}

function routedWaits(needs: Needs, waits: readonly StepWait[]): StepWait[] {
  return waits.map(wait => (wait.kind === 'invoke' ? routed(needs, wait) : wait))
}

/** Corrects the partition that a client has computed for a group from too low a count. */
function routed<T extends Omit<FlowNode, 'ref' | 'dependsOn'>>({ metadata }: Needs, target: T): T {
  const { topic, partitions, job } = target
  if (partitions === undefined || job.rules?.group === undefined) return target
  const count = metadata.image.topics.byName(topic)?.partitions.length ?? 0
  return count > partitions
    ? { ...target, partition: partitionOfKey(job.rules.group, count) }
    : target
}

function checkTarget({ metadata }: Needs, target: { topic: string; partition: number }): void {
  const { topics, configs } = metadata.image
  const { topic, partition } = target
  if (topics.byName(topic)?.partitions[partition] === undefined) {
    const message = `partition ${partition} of the topic ${topic} does not exist`
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message)
  }
  if (!isTrue(configs.of('topic', topic).get('klamm.queue.store'))) throw notAStore(topic)
}

function enqueuedRefusal(
  { metadata: { image }, brokerId, staticConfigs }: Needs,
  access: RequestContext['access'],
  jobs: readonly EnqueuedJob[],
): JobRefusal | undefined {
  const layers = brokerLayers(image, brokerId, staticConfigs)
  for (const { topic, partition, job } of jobs) {
    if (!mayAddJobs(access, topic)) {
      const message = `not authorized to enqueue a job: it needs Write on the topic ${topic}`
      return { refused: 'INVALID_REQUEST', message }
    }
    const configs = image.configs.of('topic', topic)
    const isStore = isTrue(configs.get('klamm.queue.store'))
    if (!isStore || image.topics.byName(topic)?.partitions[partition] === undefined) {
      // This broker may not know of a new queue yet, so the job's next attempt may succeed.
      const message = `cannot enqueue a job: the queue with the topic ${topic} does not exist`
      return { refused: 'INVALID_PARTITIONS', message }
    }
    const maxBytes = numberOf(topicValue('max.message.bytes', configs, layers) ?? '')
    const tooLarge = recordRefusal(job, maxBytes, `the topic ${topic}`)
    if (tooLarge !== undefined) return tooLarge
  }
  return undefined
}

/** Workers retry this error for a while, because the config may be on its way to this broker. */
function checkHasState(needs: Needs, topic: string): void {
  const configs = needs.metadata.image.configs.of('group', groupOf(needs, topic))
  if (isTrue(configs.get('klamm.state'))) return
  const advice = 'open it once with the option state, as a user who may change its configs'
  throw new KafkaError('INVALID_TOPIC_EXCEPTION', `the queue ${topic} has no state; ${advice}`)
}

type Access = RequestContext['access']

function sourceDenial(access: Access, { topic }: JobsRequest): KafkaError | undefined {
  const source = access.isEnforced ? sourceTopicOf(topic) : undefined
  if (source === undefined || access.may('read', 'topic', source)) return undefined
  const message = `not authorized: a subscription needs Read on the topic ${source}`
  return new KafkaError('TOPIC_AUTHORIZATION_FAILED', message)
}

/** The leader commits a subscription's offsets to this group. */
function groupDenial(access: Access, { topic }: JobsRequest): KafkaError | undefined {
  if (access.may('read', 'group', queueNameOf(topic))) return undefined
  const message = `not authorized: the subscription needs Read on the group ${queueNameOf(topic)}`
  return new KafkaError('GROUP_AUTHORIZATION_FAILED', message)
}

/** The jobs of a subscription are the records of its topic. */
function checkSource(access: Access, request: JobsRequest, { meta }: Store): void {
  const denial = meta.subscription && sourceDenial(access, request)
  if (denial) throw denial
}

function mayReadJobs(access: Access, request: JobsRequest, { meta }: Store): boolean {
  if (meta.subscription && sourceDenial(access, request)) return false
  return access.may('read', 'topic', request.topic)
}

function notAStore(topic: string): KafkaError {
  return new KafkaError('INVALID_TOPIC_EXCEPTION', `the topic ${topic} is not a job store`)
}

function denied({ topic }: JobsRequest): KafkaError {
  const message = `not authorized for this operation on the queue ${topic}`
  return new KafkaError('TOPIC_AUTHORIZATION_FAILED', message)
}
