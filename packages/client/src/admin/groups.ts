// Lists, describes and deletes groups.

import { unlessThrown } from '@klamm/base'
import {
  DecodeError,
  DeleteGroups,
  DescribeGroups,
  type DescribeGroupsResponse,
  decodeAssignment,
  decodeSubscription,
  errorCodes,
  type ItemOf,
  ListGroups,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { describeConsumerGroups } from './consumer-groups.ts'
import { requestCoordinators } from './coordinator-requests.ts'
import { requestBrokers } from './each-broker.ts'
import type { GroupDescription, MemberDescription } from './group-description.ts'
import { errorOf, unique } from './results.ts'
import { type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** A group, as `Admin.listGroups` reports it. */
export interface GroupOverview {
  readonly groupId: string
  /** `consumer` for consumer groups; other clients define their own types. */
  readonly protocolType: string
  /** `Stable`, `Empty` and so on; an empty string if the broker does not report it. */
  readonly state: string
  /** `classic`, `consumer` and so on, as the broker spells it; empty if not reported. */
  readonly groupType: string
}

/** Options of `Admin.listGroups` and `Admin.listGroupsByBroker`. */
export interface ListGroupsOptions extends ManyOptions {
  /** Only groups in one of these states. */
  readonly states?: readonly string[] | undefined
  /** Only groups of one of these types. */
  readonly types?: readonly string[] | undefined
}

/**
 * Lists each broker's groups. With `failures: 'return'`, failed brokers are reported individually.
 */
export async function listGroupsByBroker<O extends ListGroupsOptions>(
  core: ClientCore,
  options?: O,
): Promise<Results<O, number, readonly GroupOverview[]>> {
  const name = 'groups'
  return requestBrokers(core, options, {
    name,
    async ask(brokerId, { send }) {
      const body = { statesFilter: options?.states ?? [], typesFilter: options?.types ?? [] }
      const response = await send(brokerId, ListGroups, body)
      const groups = response.groups.map(({ groupId, protocolType, groupState, groupType }) => {
        return { groupId, protocolType, state: groupState, groupType }
      })
      return (
        errorOf(response.errorCode, null, `groups of broker ${brokerId}`, { brokerId }) ?? groups
      )
    },
  })
}

/** Lists all groups, sorted by id. Rejects if any broker fails. */
export async function listGroups(
  core: ClientCore,
  options: Omit<ListGroupsOptions, 'failures'> = {},
): Promise<GroupOverview[]> {
  const lists = await listGroupsByBroker(core, { ...options, failures: 'throw' })
  const byId = new Map(lists.flat().map(group => [group.groupId, group]))
  return [...byId.values()].sort((a, b) => (a.groupId < b.groupId ? -1 : 1))
}

export function describeGroups<O extends ManyOptions>(
  core: ClientCore,
  groupIds: readonly string[],
  options?: O,
): Promise<Results<O, string, GroupDescription>> {
  const settings = { name: (groupId: string) => `describing group ${groupId}` }
  return settleMany(core, unique(groupIds), options, settings, (pending, deadline) =>
    requestCoordinators(core, pending, deadline, async (brokerId, share) => {
      const body = { groups: share, includeAuthorizedOperations: false }
      const response = await deadline.send(brokerId, DescribeGroups, body)
      const results = new Map(
        response.groups.map(group => {
          const { groupId, errorCode, errorMessage } = group
          const error = errorOf(errorCode, errorMessage, `describing group ${groupId}`)
          return [groupId, error ?? descriptionOf(group)]
        }),
      )
      // Groups that are not classic groups must be described with ConsumerGroupDescribe.
      // DescribeGroups reports them as GROUP_ID_NOT_FOUND or, before v6, as Dead.
      const others = response.groups
        .filter(
          each => each.errorCode === errorCodes.GROUP_ID_NOT_FOUND || each.groupState === 'Dead',
        )
        .map(({ groupId }) => groupId)
      return new Map([...results, ...(await describeConsumerGroups(brokerId, others, deadline))])
    }),
  )
}

type GroupResponse = ItemOf<DescribeGroupsResponse['groups']>

function descriptionOf(group: GroupResponse): GroupDescription {
  const { groupId, groupState, protocolType, protocolData } = group
  const isConsumer = protocolType === 'consumer'
  return {
    groupId,
    groupType: 'classic',
    state: groupState,
    protocolType,
    protocol: protocolData,
    members: group.members.map(member => memberOf(member, isConsumer)),
  }
}

function memberOf(
  member: ItemOf<GroupResponse['members']>,
  isConsumer: boolean,
): MemberDescription {
  const { memberId, groupInstanceId, clientId, clientHost } = member
  const { memberMetadata, memberAssignment } = member
  const subscription = isConsumer ? decoded(decodeSubscription, memberMetadata) : undefined
  const assignment = isConsumer ? decoded(decodeAssignment, memberAssignment) : undefined
  return {
    memberId,
    groupInstanceId: groupInstanceId ?? undefined,
    clientId,
    clientHost,
    topics: subscription?.topics,
    assignment: assignment?.assignedPartitions,
    metadataBytes: memberMetadata,
    assignmentBytes: memberAssignment,
  }
}

/**
 * Returns undefined if the bytes are malformed, which is possible because brokers do not validate
 * them.
 */
function decoded<T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T | undefined {
  if (bytes.byteLength === 0) return undefined
  return unlessThrown(DecodeError, () => decode(bytes))
}

/** Resolves with the ids of the groups that were deleted. */
export function deleteGroups<O extends ManyOptions>(
  core: ClientCore,
  groupIds: readonly string[],
  options?: O,
): Promise<Results<O, string, string>> {
  const settings = { name: (groupId: string) => `deleting group ${groupId}` }
  return settleMany(core, unique(groupIds), options, settings, (pending, deadline) =>
    requestCoordinators(core, pending, deadline, async (brokerId, share) => {
      const body = { groupsNames: share }
      const response = await deadline.send(brokerId, DeleteGroups, body)
      return new Map<string, string | KafkaError>(
        response.results.map(({ groupId, errorCode }) => {
          return [groupId, errorOf(errorCode, null, `deleting group ${groupId}`) ?? groupId]
        }),
      )
    }),
  )
}
