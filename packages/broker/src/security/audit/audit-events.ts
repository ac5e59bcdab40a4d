// Builds audit events for mutating requests: who sent the request, which resources it affected, and
// whether each change succeeded. Config values are never included, since they may be secrets. The
// content comes from a possibly untrusted client, so its size is bounded.

import {
  AddRaftVoter,
  AlterClientQuotas,
  AlterConfigs,
  AlterPartitionReassignments,
  AlterShareGroupOffsets,
  AlterUserScramCredentials,
  type ApiSchema,
  CreateAcls,
  CreatePartitions,
  CreateTopics,
  DeleteAcls,
  DeleteGroups,
  DeleteRecords,
  DeleteShareGroupOffsets,
  DeleteTopics,
  ElectLeaders,
  type ErrorName,
  errorNameOf,
  IncrementalAlterConfigs,
  OffsetDelete,
  RemoveRaftVoter,
  type RequestOf,
  type ResponseOf,
  UnregisterBroker,
  UpdateFeatures,
  WriteTxnMarkers,
} from '@klamm/protocol'
import { aclOf } from '../../metadata/acl-codes.ts'
import type { Access } from '../authorization/access.ts'

/** The value of one record of the audit log, as JSON. */
export interface AuditEvent {
  /** The time of the event, in ms since the Unix epoch. */
  readonly time: number
  /** Id of the broker that handled the request. */
  readonly broker: number
  /** The client's principal, for example `User:alice`. */
  readonly user: string
  readonly host: string
  readonly client: string | null
  readonly api: string
  readonly items: readonly { readonly what: string; readonly error: ErrorName }[]
  /** Number of further failed items that are not listed. */
  readonly moreRefused?: number
}

/** Maximum items per event; a larger request produces several events. */
const maxItems = 100
/** Maximum failed items listed per request. The rest can be omitted: they changed nothing. */
const maxFailedItems = 10
/** Length limit for group, user and client names, which are otherwise unbounded. */
const maxCharacters = 300

/**
 * The names of the resources that a request affects. Element N belongs to result N of the response.
 * An element is a list of names if one result covers several resources.
 */
type AffectedResources = readonly (string | readonly string[])[]

const resourceListers = new Map<string, (request: RequestOf<ApiSchema>) => AffectedResources>()

function registerAuditedApi<S extends ApiSchema>(
  { name }: S,
  about: (request: RequestOf<S>) => AffectedResources,
): void {
  // The cast is safe because the entry is looked up by this schema's name.
  resourceListers.set(name, request => about(request as RequestOf<S>))
}

// Deduplicate the names, because the response has only one result per name.
registerAuditedApi(CreateTopics, ({ topics }) => [...new Set(topics.map(({ name }) => name))])
registerAuditedApi(DeleteGroups, ({ groupsNames }) => [...new Set(groupsNames)])
registerAuditedApi(DeleteTopics, ({ topics, topicNames }) =>
  topicNames.length > 0 ? topicNames : topics.map(({ name, topicId }) => name ?? topicId),
)
registerAuditedApi(CreatePartitions, ({ topics }) =>
  topics.map(({ name, count }) => `${name}: ${count}`),
)
registerAuditedApi(DeleteRecords, ({ topics }) => topics.map(({ name }) => name))
registerAuditedApi(OffsetDelete, ({ groupId, topics }) =>
  topics.map(({ name }) => `${groupId}: ${name}`),
)
for (const schema of [AlterShareGroupOffsets, DeleteShareGroupOffsets]) {
  registerAuditedApi(schema, ({ groupId, topics }) =>
    topics.map(({ topicName }) => `${groupId}: ${topicName}`),
  )
}
registerAuditedApi(AlterConfigs, ({ resources }) => resources.map(configNamesOf))
registerAuditedApi(IncrementalAlterConfigs, ({ resources }) => resources.map(configNamesOf))
registerAuditedApi(CreateAcls, ({ creations }) =>
  creations.map(acl => {
    const said = aclOf({ ...acl, patternType: acl.resourcePatternType }, acl)
    return said === undefined ? 'nothing known' : Object.values(said).join(' ')
  }),
)
registerAuditedApi(DeleteAcls, ({ filters }) =>
  filters.map(filter => `${filter.principalFilter ?? '*'} ${filter.resourceNameFilter ?? '*'}`),
)
registerAuditedApi(AlterUserScramCredentials, ({ upsertions, deletions }) => [
  ...new Set([...deletions, ...upsertions].map(({ name }) => name)),
])
registerAuditedApi(AlterClientQuotas, ({ entries }) =>
  entries.map(({ entity }) =>
    entity.map(({ entityType, entityName }) => `${entityType}=${entityName ?? ''}`).join(' '),
  ),
)
registerAuditedApi(AlterPartitionReassignments, ({ topics }) => topics.map(({ name }) => name))
registerAuditedApi(
  ElectLeaders,
  ({ topicPartitions }) => topicPartitions?.map(({ topic }) => topic) ?? ['*'],
)
registerAuditedApi(UpdateFeatures, ({ featureUpdates }) =>
  featureUpdates.map(({ feature, maxVersionLevel }) => `${feature}: ${maxVersionLevel}`),
)
registerAuditedApi(WriteTxnMarkers, ({ markers }) =>
  markers.map(({ topics, transactionResult: isCommit, producerId }) =>
    topics.map(({ name }) => `${name}: ${isCommit ? 'commit' : 'abort'} producer ${producerId}`),
  ),
)
registerAuditedApi(UnregisterBroker, ({ brokerId }) => [`${brokerId}`])
registerAuditedApi(AddRaftVoter, ({ voterId }) => [`${voterId}`])
registerAuditedApi(RemoveRaftVoter, ({ voterId }) => [`${voterId}`])

function configNamesOf(resource: {
  readonly resourceName: string
  readonly configs: readonly { readonly name: string }[]
}): readonly string[] {
  return resource.configs.map(({ name }) => `${resource.resourceName}: ${name}`)
}

/** Whether the request is audited. A `validateOnly` request changes nothing, so it is not. */
export function isAudited({ name }: ApiSchema, request: RequestOf<ApiSchema>): boolean {
  const isTrial = 'validateOnly' in request && request.validateOnly === true
  return resourceListers.has(name) && !isTrial
}

/**
 * Lists the resources that a request tried to change, each with its error. `outcome` is the
 * response, or the error with which the whole request failed.
 */
export function itemsOf(
  { name }: ApiSchema,
  request: RequestOf<ApiSchema>,
  outcome: ResponseOf<ApiSchema> | ErrorName,
): AuditEvent['items'] {
  const about = resourceListers.get(name)?.(request) ?? []
  const errorOf = typeof outcome === 'string' ? () => outcome : errorsIn(outcome, about.length)
  return about.flatMap((each, i) => {
    const error = errorOf(i)
    return (typeof each === 'string' ? [each] : each).map(what => ({ what, error }))
  })
}

function errorsIn(outcome: ResponseOf<ApiSchema>, count: number): (index: number) => ErrorName {
  const lists = Object.values(outcome).filter(value => Array.isArray(value))
  const answers: readonly unknown[] = lists.find(list => list.length === count) ?? []
  return i => errorIn(answers[i]) ?? errorIn(outcome) ?? 'NONE'
}

/**
 * Returns the error of one entry in a response, or else the first error among the entry's
 * partitions. Undefined if the entry has no error field.
 */
function errorIn(answer: unknown): ErrorName | undefined {
  if (typeof answer !== 'object' || answer === null) return undefined
  if ('errorCode' in answer) return errorNameOf(Number(answer.errorCode))
  const partitions: readonly unknown[] = Object.values(answer).find(Array.isArray) ?? []
  const errors = partitions.map(errorIn)
  return errors.find(error => error !== 'NONE') ?? errors[0]
}

/**
 * Builds the audit events for one request. `items` has the result for each resource that the
 * request tried to change. The events list every success, but only the first few failures.
 */
export function auditEvents(
  context: { readonly access: Access; readonly clientId: string | null },
  { items, ...about }: Pick<AuditEvent, 'time' | 'broker' | 'api' | 'items'>,
): AuditEvent[] {
  const { principal, host } = context.access.requester
  const client = context.clientId === null ? null : truncateMiddle(context.clientId)
  const event = { ...about, user: truncateMiddle(principal), host, client }
  const refused = items.filter(({ error }) => error !== 'NONE')
  const leftOut = new Set(refused.slice(maxFailedItems))
  const told = items.filter(item => !leftOut.has(item))
  const events: AuditEvent[] = []
  for (let i = 0; i < told.length; i += maxItems) {
    const some = told.slice(i, i + maxItems)
    events.push({
      ...event,
      items: some.map(item => ({ ...item, what: truncateMiddle(item.what) })),
    })
  }
  const last = events.pop()
  if (last === undefined || leftOut.size === 0) return last === undefined ? [] : [...events, last]
  return [...events, { ...last, moreRefused: leftOut.size }]
}

/** Truncates in the middle, because the end may be the significant part. */
function truncateMiddle(text: string): string {
  const half = maxCharacters / 2
  return text.length <= maxCharacters ? text : `${text.slice(0, half)}…${text.slice(-half)}`
}
