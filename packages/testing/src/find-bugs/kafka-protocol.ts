// Reads a connection to a broker: names the requests that change something, notes the work and the
// sessions that the process gets, and replaces the brokers' ports with those of their relays.

import * as wire from '@klamm/protocol'
import type { BullmqResult } from '@klamm/protocol/bullmq'
import type { AlterJobsBody, ClaimJobsBody, ClaimJobsResult } from '@klamm/protocol/jobs'
import type { TestCluster } from '../test-cluster/test-cluster.ts'
import type { Holdings } from './holdings.ts'
import type { Protocol, Request } from './relay.ts'
import type { Work } from './work.ts'

export interface KafkaContext {
  readonly cluster: TestCluster
  readonly port: number
  /** The relay's port for each broker's. */
  readonly ports: ReadonlyMap<number, number>
  readonly holdings: Holdings
  readonly work: Work
  readonly onWork: (what: string) => void
  readonly onEvent: (what: string) => void
}

interface Reading<Response> extends Partial<Request> {
  /** What the broker responds if the request is to fail. */
  readonly error?: wire.ErrorName
  readonly onResponse?: (response: Response) => void
}

type Schemas = typeof wire
type Reader<S extends wire.ApiSchema> = (
  request: wire.RequestOf<S>,
  context: KafkaContext,
) => Reading<wire.ResponseOf<S>>
type Readers = {
  readonly [N in wire.ApiName & keyof Schemas]?: Schemas[N] extends wire.ApiSchema
    ? readonly [Schemas[N], Reader<Schemas[N]>]
    : never
}

/** KafkaJS notices a rebalance only between fetches, which wait for 5 s. */
const maxFetchWaitMs = 500
const maxRefusals = 20
const oldestProduceVersion = 3
const latestTimestamp = -1
/** What a worker sends without having a job, or on a timer. */
const upkeep = /^(claim|sweep|extend|listen|setMeta|subscribe|declareSchedulers)$/

const json = <T>(bytes: Uint8Array): T | undefined =>
  bytes.length === 0 ? undefined : JSON.parse(Buffer.from(bytes).toString())

function joining({ groupId }: { groupId: string }, { holdings, work }: KafkaContext) {
  work.groupIds.add(groupId)
  const onResponse = (response: { memberId: string | null; errorCode: number }): void => {
    if (response.memberId) holdings.members.set(response.memberId, groupId)
    if (response.errorCode === 0) holdings.stages.add('joined')
  }
  return { onResponse }
}

const produce: Reader<Schemas['Produce']> = (request, { work, holdings }) => {
  if (request.transactionalId) holdings.transactionalIds.add(request.transactionalId)
  const name = `Produce ${work.namesOf(request.topicData)}`
  // Clients retry other errors without telling the program.
  return request.acks === 0
    ? { name, hasNoResponse: true }
    : { name, error: 'UNKNOWN_SERVER_ERROR' }
}

const fetch: Reader<Schemas['Fetch']> = (request, { holdings, work, onWork }) => {
  holdings.stages.add('fetching')
  const onResponse = ({ responses }: wire.FetchResponse): void => {
    for (const topic of responses) {
      const name = work.namesOf([topic])
      const asked = request.topics.find(each => work.namesOf([each]) === name)?.partitions
      for (const { partitionIndex, records } of topic.partitions) {
        const all = wire.readWholeBatches(Buffer.concat([records ?? []].flat())).batches
        const batches = all.filter(each => !wire.isControlBatch(each))
        const [first, last] = [batches[0], batches.at(-1)]
        if (first === undefined || last === undefined) continue
        holdings.readTopics.add(name)
        const start = asked?.find(each => each.partition === partitionIndex)?.fetchOffset ?? 0
        const [from, to] = [Math.max(start, first.baseOffset), wire.lastOffsetOf(last)]
        const offsets = from === to ? `offset ${to}` : `offsets ${from} to ${to}`
        onWork(`${offsets} of "${name}" partition ${partitionIndex}`)
      }
    }
  }
  return { onResponse }
}

const commit: Reader<Schemas['OffsetCommit']> = ({ topics, groupId }, { holdings, work }) => {
  for (const name of topics.map(each => work.namesOf([each])))
    if (!holdings.readTopics.has(name)) holdings.startsAtEnd.delete(name)
  const offsets = JSON.stringify(topics)
  // A repeat, on a timer or after a lost response, must not get the fault of a later run.
  if (holdings.committed.get(groupId) === offsets) return {}
  work.groupIds.add(groupId)
  return {
    name: `OffsetCommit ${work.namesOf(topics)}`,
    isAcknowledgement: true,
    error: 'REBALANCE_IN_PROGRESS',
    onResponse(response) {
      const partitions = response.topics.flatMap(each => each.partitions)
      if (partitions.every(each => each.errorCode === 0)) holdings.committed.set(groupId, offsets)
    },
  }
}

function acknowledging(
  { topics }: Pick<wire.RequestOf<Schemas['ShareAcknowledge']>, 'topics'>,
  { holdings, work }: KafkaContext,
): Reading<unknown> {
  holdings.stages.add('fetching')
  const done = topics.filter(each => each.partitions.some(p => p.acknowledgementBatches.length > 0))
  if (done.length === 0) return {}
  return { name: `ShareAcknowledge ${work.namesOf(done)}`, isAcknowledgement: true }
}

const claimJobs: Reader<Schemas['ClaimJobs']> = ({ topic, body }, { holdings, work, onWork }) => {
  holdings.stages.add('claiming')
  work.queueTopics.add(topic)
  const outcome = json<ClaimJobsBody>(body)?.outcomes?.[0]
  return {
    ...(outcome && { name: `job ${outcome.is} in ${topic}`, isAcknowledgement: true }),
    onResponse(response) {
      const jobs = json<ClaimJobsResult>(response.body)?.jobs ?? []
      for (const { id } of jobs) onWork(`job ${id} of "${topic}"`)
    },
  }
}

const alterJobs: Reader<Schemas['AlterJobs']> = ({ topic, body }, context) => {
  const { holdings, work, onWork, port } = context
  const operations = json<AlterJobsBody>(body)?.operations ?? []
  const verbs = operations.map(each => (each.op === 'bullmq' ? each.command.do : each.op))
  const verb = verbs.find(each => !upkeep.test(each))
  const onResponse = (response: wire.JobsResponse): void => {
    const results = json<(BullmqResult | null)[]>(response.body) ?? []
    for (const [i, result] of results.entries()) {
      const operation = operations[i]
      if (operation?.op !== 'bullmq') continue
      const { command } = operation
      if (command.do === 'finish') holdings.locks.delete(command.token)
      if (!('claimer' in command) || command.claimer === undefined) continue
      holdings.stages.add('claiming')
      work.queueTopics.add(topic)
      const [id, { token }] = [result?.claimed?.job?.id, command.claimer]
      if (id === undefined) continue
      holdings.locks.set(token, { port, topic, id, token })
      onWork(`job ${id} of "${topic}"`)
    }
  }
  if (verb === undefined) return { onResponse }
  return { onResponse, name: `job ${verb} in ${topic}`, isAcknowledgement: verb === 'finish' }
}

const leaving: Reader<Schemas['LeaveGroup']> = ({ groupId }, { onEvent }) => ({
  onResponse: () => onEvent(`left the group "${groupId}"`),
})

const listOffsets: Reader<Schemas['ListOffsets']> = ({ topics }, { holdings, onEvent }) => {
  if (!holdings.stages.has('joined') || holdings.stages.has('fetching')) return {}
  for (const { name, partitions } of topics) {
    const atEnd = partitions.filter(({ timestamp }) => timestamp === latestTimestamp)
    const where = `"${name}" partition ${atEnd.map(each => each.partitionIndex).join(', ')}`
    if (atEnd.length === 0) continue
    holdings.startsAtEnd.add(name)
    onEvent(`looked up the end of ${where}, as a consumer without a committed offset does`)
  }
  return {}
}

const readers: Readers = {
  Metadata: [wire.Metadata, (_, { work }) => ({ onResponse: ({ topics }) => work.learn(topics) })],
  FindCoordinator: [wire.FindCoordinator, () => ({})],
  DescribeCluster: [wire.DescribeCluster, () => ({})],
  JoinGroup: [wire.JoinGroup, joining],
  ConsumerGroupHeartbeat: [wire.ConsumerGroupHeartbeat, joining],
  ShareGroupHeartbeat: [wire.ShareGroupHeartbeat, joining],
  LeaveGroup: [wire.LeaveGroup, leaving],
  ListOffsets: [wire.ListOffsets, listOffsets],
  Produce: [wire.Produce, produce],
  Fetch: [wire.Fetch, fetch],
  OffsetCommit: [wire.OffsetCommit, commit],
  TxnOffsetCommit: [wire.TxnOffsetCommit, () => ({ name: 'TxnOffsetCommit' })],
  EndTxn: [wire.EndTxn, ({ committed }) => ({ name: `EndTxn ${committed ? 'commit' : 'abort'}` })],
  ShareFetch: [wire.ShareFetch, acknowledging],
  ShareAcknowledge: [wire.ShareAcknowledge, acknowledging],
  ClaimJobs: [wire.ClaimJobs, claimJobs],
  AlterJobs: [wire.AlterJobs, alterJobs],
}

export function kafkaProtocol(context: KafkaContext): Protocol {
  const [requests, responses] = [new wire.FrameReader(), new wire.FrameReader()]
  /** By correlation id. */
  const open = new Map<number, (frame: Buffer) => { bytes: Buffer; answers: Request[] }>()
  const read = (frame: Buffer): { bytes: Buffer; request?: Request | undefined } => {
    const { apiKey, apiVersion, correlationId, clientId, bodyOffset } =
      wire.peekRequestHeader(frame)
    const refusal = refusalOf(apiKey, apiVersion)
    if (refusal !== undefined && context.work.refusals.size < maxRefusals)
      context.work.refusals.add(refusal)
    const row: unknown = readers[wire.apiNameOf(apiKey) as keyof Readers]
    if (row === undefined) return { bytes: framed(frame) }
    const [schema, reader] = row as [wire.ApiSchema, Reader<wire.ApiSchema>]
    const body = wire.decodeRequest(schema, apiVersion, frame, bodyOffset)
    const { name, error, onResponse, ...facts } = reader(body, context)
    const hurried = { ...body, maxWaitMs: maxFetchWaitMs }
    const bytes =
      Number(body.maxWaitMs) > maxFetchWaitMs
        ? Buffer.concat(wire.encodeRequest(schema, apiVersion, correlationId, clientId, hurried))
        : framed(frame)
    const refuseWith = (error: wire.ErrorName) => async () => {
      const topic = name?.split(/[ ,]/)[1]
      const match = { api: schema.name, topic, clientId: clientId ?? '', count: 1 }
      await context.cluster.faults.answer({ ...match, error })
      return { error, send: bytes }
    }
    const request = name ? { name, ...facts, refuse: error && refuseWith(error) } : undefined
    if (facts.hasNoResponse) return { bytes, request }
    open.set(correlationId, answer => {
      const response = wire.decodeResponse(schema, apiVersion, answer).body
      onResponse?.(response)
      const changed = redirect(response, context.ports)
        ? Buffer.concat(wire.encodeResponse(schema, apiVersion, correlationId, response))
        : framed(answer)
      return { bytes: changed, answers: request ? [request] : [] }
    })
    return { bytes, request }
  }
  return {
    fromClient: chunk => framesOf(requests, chunk).map(read),
    fromServer: chunk =>
      framesOf(responses, chunk).map(frame => {
        const readResponse = open.get(frame.readInt32BE())
        open.delete(frame.readInt32BE())
        return readResponse?.(frame) ?? { bytes: framed(frame), answers: [] }
      }),
  }
}

/** Describes a request at which the brokers close the connection. */
function refusalOf(apiKey: number, version: number): string | undefined {
  const name = wire.apiNameOf(apiKey)
  // Clients negotiate with a version that may be too new, and get a response.
  if (name === 'ApiVersions') return undefined
  const schema: wire.ApiSchema | undefined = name && Reflect.get(wire, name)
  if (schema?.versions === undefined)
    return `${name ?? `the API ${apiKey}`}, which the brokers do not have`
  const [first, newest] = schema.versions
  // The schema of Produce also has the versions that the brokers only advertise.
  const oldest = name === 'Produce' ? oldestProduceVersion : first
  if (version >= oldest && version <= newest) return undefined
  return `${name} v${version}, but the brokers need v${oldest} to v${newest}`
}

/** Returns whether the response had a broker's address. */
function redirect(response: Record<string, unknown>, ports: ReadonlyMap<number, number>): boolean {
  const { brokers = [], coordinators = [], nodeEndpoints = [] } = response
  const all = [response, brokers, coordinators, nodeEndpoints].flat() as { port: number }[]
  const nodes = all.filter(({ port }) => ports.has(port))
  for (const node of nodes) node.port = ports.get(node.port) ?? node.port
  return nodes.length > 0
}

function framesOf(reader: wire.FrameReader, chunk: Buffer): Buffer[] {
  const frames: Buffer[] = []
  reader.push(chunk)
  for (let frame = reader.next(); frame; frame = reader.next()) frames.push(Buffer.from(frame))
  return frames
}

function framed(frame: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), frame])
  bytes.writeInt32BE(frame.length)
  return bytes
}
