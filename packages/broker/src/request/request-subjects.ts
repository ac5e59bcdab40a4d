// The topics, partitions, groups and transactional ids that the requests of each API name. Fault
// rules match on them.

import type * as apis from '@klamm/protocol'
import type { ApiName, ApiSchema, RequestOf } from '@klamm/protocol'

/** The longest client id that a fault can name. A connection remembers its client's id. */
export const maxMatchedClientIdLength = 255

interface NamedPartition {
  readonly topic: string
  /** Undefined where the request names only the topic. */
  readonly partition: number | undefined
}

export interface RequestSubjects {
  readonly partitions: readonly NamedPartition[]
  readonly groupIds: readonly string[]
  readonly transactionalIds: readonly string[]
}

type PartitionEntry =
  | number
  | { readonly index?: number; readonly partitionIndex?: number; readonly partition?: number }

/** An element of a message's list of topics. The APIs have different names for the same fields. */
export interface TopicEntry {
  readonly name?: string | null | undefined
  readonly topic?: string | undefined
  readonly topicName?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions?: readonly PartitionEntry[]
  readonly partitionData?: readonly PartitionEntry[]
  readonly partitionIndexes?: readonly PartitionEntry[]
  readonly partitionResponses?: readonly PartitionEntry[]
}

/** What a broker knows and a request leaves out. */
export interface SubjectLookup {
  topicName(topicId: string): string | undefined
  fetchSession(sessionId: number): readonly TopicEntry[]
  shareSession(groupId: string, memberId: string): readonly TopicEntry[]
}

interface Row<R> {
  /** For an API that names topics, but no partitions. */
  topics?(request: R): readonly TopicEntry[]
  partitions?(request: R, lookup: SubjectLookup): readonly TopicEntry[]
  groupIds?(request: R): readonly (string | null)[]
  transactionalIds?(request: R): readonly (string | null)[]
}

type Schemas = typeof apis
type Rows = {
  readonly [N in ApiName & keyof Schemas]?: Schemas[N] extends ApiSchema
    ? Row<RequestOf<Schemas[N]>>
    : never
}

const groupIds = ({ groupId }: { readonly groupId: string | null }) => [groupId]
const transactionalIds = (request: { readonly transactionalId: string | null }) => [
  request.transactionalId,
]
const listed = ({ topics }: { readonly topics: readonly TopicEntry[] | null }) => topics ?? []
const jobs: Row<apis.JobsRequest> = {
  partitions: ({ topic, partitionIndex }) => [{ topic, partitions: [partitionIndex] }],
}

function coordinatorKeys(keyType: number) {
  return (request: RequestOf<Schemas['FindCoordinator']>) =>
    request.keyType === keyType ? [request.key, ...request.coordinatorKeys] : []
}

const rows: Rows = {
  Produce: { partitions: ({ topicData }) => topicData, transactionalIds },
  Fetch: {
    partitions(request, lookup) {
      const session = request.sessionEpoch > 0 ? lookup.fetchSession(request.sessionId) : []
      return [...request.topics, ...without(session, request.forgottenTopicsData, lookup)]
    },
  },
  ListOffsets: { partitions: listed },
  Metadata: { topics: listed },
  OffsetCommit: { partitions: listed, groupIds },
  OffsetFetch: {
    partitions: request => [request, ...request.groups].flatMap(listed),
    groupIds: request => [request, ...request.groups].flatMap(groupIds),
  },
  FindCoordinator: { groupIds: coordinatorKeys(0), transactionalIds: coordinatorKeys(1) },
  JoinGroup: { groupIds },
  Heartbeat: { groupIds },
  LeaveGroup: { groupIds },
  SyncGroup: { groupIds },
  DescribeGroups: { groupIds: ({ groups }) => groups },
  CreateTopics: { topics: listed },
  DeleteTopics: {
    topics: ({ topics, topicNames }) => [...topics, ...topicNames.map(name => ({ name }))],
  },
  DeleteRecords: { partitions: listed },
  InitProducerId: { transactionalIds },
  OffsetForLeaderEpoch: { partitions: listed },
  AddPartitionsToTxn: {
    partitions: request => [...request.v3AndBelowTopics, ...request.transactions.flatMap(listed)],
    transactionalIds: request => [
      request.v3AndBelowTransactionalId,
      ...request.transactions.flatMap(transactionalIds),
    ],
  },
  AddOffsetsToTxn: { groupIds, transactionalIds },
  EndTxn: { transactionalIds },
  TxnOffsetCommit: { partitions: listed, groupIds, transactionalIds },
  CreatePartitions: { topics: listed },
  DeleteGroups: { groupIds: ({ groupsNames }) => groupsNames },
  OffsetDelete: { partitions: listed, groupIds },
  DescribeProducers: { partitions: listed },
  DescribeTransactions: { transactionalIds: request => request.transactionalIds },
  ConsumerGroupHeartbeat: { groupIds },
  ConsumerGroupDescribe: { groupIds: request => request.groupIds },
  DescribeTopicPartitions: { topics: listed },
  ShareGroupHeartbeat: { groupIds },
  ShareGroupDescribe: { groupIds: request => request.groupIds },
  ShareFetch: {
    partitions({ groupId, memberId, shareSessionEpoch, topics, forgottenTopicsData }, lookup) {
      const session =
        shareSessionEpoch > 0 ? lookup.shareSession(groupId ?? '', memberId ?? '') : []
      return [...topics, ...without(session, forgottenTopicsData, lookup)]
    },
    groupIds,
  },
  ShareAcknowledge: { partitions: listed, groupIds },
  DescribeShareGroupOffsets: {
    partitions: ({ groups }) => groups.flatMap(listed),
    groupIds: ({ groups }) => groups.flatMap(groupIds),
  },
  AlterShareGroupOffsets: { partitions: listed, groupIds },
  DeleteShareGroupOffsets: { topics: listed, groupIds },
  DescribeSchedule: { partitions: request => [request] },
  DescribeSharePartitions: { partitions: listed, groupIds },
  AlterJobs: jobs,
  ClaimJobs: jobs,
  DescribeJobs: jobs,
}

function rowOf(api: ApiName): Row<unknown> | undefined {
  return (rows as { readonly [N in ApiName]?: Row<unknown> })[api]
}

export type SubjectKind = 'topic' | 'partition' | 'groupId' | 'transactionalId'

/** What the requests of an API can be matched by. */
export function subjectKindsOf(api: ApiName): SubjectKind[] {
  const row = rowOf(api) ?? {}
  const kinds: SubjectKind[] = []
  if (row.topics !== undefined) kinds.push('topic')
  if (row.partitions !== undefined) kinds.push('topic', 'partition')
  if (row.groupIds !== undefined) kinds.push('groupId')
  if (row.transactionalIds !== undefined) kinds.push('transactionalId')
  return kinds
}

export const noSubjects: RequestSubjects = { partitions: [], groupIds: [], transactionalIds: [] }

/** `decode` is not called for an API that names nothing, such as SaslAuthenticate. */
export function subjectsOf(
  api: ApiName,
  decode: () => unknown,
  lookup: SubjectLookup,
): RequestSubjects {
  const row = rowOf(api)
  if (row === undefined) return noSubjects
  const request = decode()
  const entries = row.partitions?.(request, lookup) ?? row.topics?.(request) ?? []
  const unique = new Map(partitionsIn(entries, lookup).map(each => [keyOf(each), each]))
  // A field that the request's version does not have is empty.
  const given = (ids: readonly (string | null)[] = []) => ids.flatMap(id => id || [])
  return {
    partitions: [...unique.values()],
    groupIds: given(row.groupIds?.(request)),
    transactionalIds: given(row.transactionalIds?.(request)),
  }
}

/** A topic that this broker does not know goes by its id. */
export function topicNameOf(entry: TopicEntry, lookup: SubjectLookup): string {
  const { name, topic, topicName, topicId = '' } = entry
  return name || topic || topicName || (lookup.topicName(topicId) ?? topicId)
}

const partitionFields = [
  'partitions',
  'partitionData',
  'partitionIndexes',
  'partitionResponses',
] as const

/** The entry's field that lists partitions, if it has one. */
export function partitionFieldOf(entry: TopicEntry): (typeof partitionFields)[number] | undefined {
  return partitionFields.find(field => field in entry)
}

export function partitionIndexOf(entry: PartitionEntry): number | undefined {
  return typeof entry === 'number'
    ? entry
    : (entry.index ?? entry.partitionIndex ?? entry.partition)
}

function partitionsIn(entries: readonly TopicEntry[], lookup: SubjectLookup): NamedPartition[] {
  return entries.flatMap(entry => {
    const topic = topicNameOf(entry, lookup)
    const field = partitionFieldOf(entry)
    const indexes = field === undefined ? [undefined] : (entry[field] ?? []).map(partitionIndexOf)
    return indexes.map(partition => ({ topic, partition }))
  })
}

function without(
  session: readonly TopicEntry[],
  forgotten: readonly TopicEntry[],
  lookup: SubjectLookup,
): TopicEntry[] {
  const gone = new Set(partitionsIn(forgotten, lookup).map(keyOf))
  return partitionsIn(session, lookup)
    .filter(each => !gone.has(keyOf(each)))
    .map(({ topic, partition = 0 }) => ({ topic, partitions: [partition] }))
}

function keyOf({ topic, partition }: NamedPartition): string {
  return `${partition} ${topic}`
}
