// ShareGroupDescribe (77, KIP-932): returns the members and assignments of share groups. For every
// member, the response reports the current group epoch and the member's assignment in that epoch.

import { errorCodes, ShareGroupDescribe, type ShareGroupDescribeResponse } from '@klamm/protocol'
import type { DescribedShareGroup } from '../coordinator/group/core/share/types.ts'
import { handler } from '../request/handler.ts'
import type { Access } from '../security/authorization/access.ts'
import { authorizedOperations, operationsNotRequested } from './authorized-operations.ts'
import { failedGroup, hiddenTopicsMessage } from './consumer-group-describe.ts'
import type { BrokerServices } from './services.ts'
import { failureOf, groupIdFailure, shareGroupsFailure } from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'shareGroups' | 'metadata' | 'hasCaughtUp'>
type GroupResponse = ShareGroupDescribeResponse['groups'][number]

export const shareGroupDescribe = handler({
  schema: ShareGroupDescribe,
  versions: [1, 1],
  async handle(needs: Needs, { access, signal }, request) {
    const describe = async (groupId: string): Promise<GroupResponse> => {
      const failure = shareGroupsFailure(needs) ?? groupIdFailure(groupId)
      const group = failure
        ? { failure }
        : await needs.shareGroups
            .describe(groupId, signal)
            .catch(error => ({ failure: failureOf(error) }))
      return response(groupId, group, access, request.includeAuthorizedOperations)
    }
    return {
      throttleTimeMs: 0,
      groups: await Promise.all([...new Set(request.groupIds)].map(describe)),
    }
  },
  refuse: ({ groupIds }, errorCode) => ({
    throttleTimeMs: 0,
    groups: [...new Set(groupIds)].map(groupId => failedGroup(groupId, errorCode)),
  }),
})

function response(
  groupId: string,
  group: DescribedShareGroup,
  access: Access,
  includeAuthorizedOperations: boolean,
): GroupResponse {
  if (group.failure !== undefined) {
    return failedGroup(groupId, errorCodes[group.failure.error], group.failure.message)
  }
  const { state, epoch, members } = group
  const isHidden = members.some(({ topics }) =>
    topics.some(topic => !access.may('describe', 'topic', topic)),
  )
  if (isHidden)
    return failedGroup(groupId, errorCodes.TOPIC_AUTHORIZATION_FAILED, hiddenTopicsMessage)
  return {
    errorCode: errorCodes.NONE,
    errorMessage: null,
    groupId,
    groupState: state,
    groupEpoch: epoch,
    assignmentEpoch: epoch,
    assignorName: 'simple',
    members: members.map(({ rackId, topics, assignment, ...member }) => ({
      ...member,
      rackId: rackId ?? null,
      memberEpoch: epoch,
      subscribedTopicNames: topics,
      assignment: { topicPartitions: assignment },
    })),
    authorizedOperations: includeAuthorizedOperations
      ? authorizedOperations(access, 'group', groupId)
      : operationsNotRequested,
  }
}
