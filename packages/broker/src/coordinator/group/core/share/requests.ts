// Handles the requests for a share group: heartbeats, descriptions, and the check that the group is
// empty before its start offsets change.

import { unreachable } from '@klamm/base'
import { unknownMember } from '../consumer/members.ts'
import { type Failure, failedHeartbeat, joinEpoch } from '../consumer/types.ts'
import type { Effects } from '../effects.ts'
import type { ShareHeartbeatOperation, ShareOperation } from '../operation.ts'
import { ShareGroup } from './group.ts'
import { ShareGroupHandle } from './handle.ts'
import { nextEpoch, shareHeartbeat, validateShareHeartbeat } from './heartbeat.ts'
import type { DescribedShareGroup, ShareHeartbeatReply } from './types.ts'

/**
 * The result of looking up a share group by id. 'other' means that the id is already in use, either
 * by a group of another type or for storing consumer offsets.
 */
type ShareGroupLookup = ShareGroup | 'other' | undefined

/**
 * This error is deliberately not retriable. Share groups never expire, so their memory may stay in
 * use no matter how long the client retries.
 */
const tooManyGroups: Failure = {
  error: 'GROUP_MAX_SIZE_REACHED',
  message:
    'The coordinator cannot create another group because it has reached its memory limit. ' +
    'Delete unused groups.',
}

export function decideShareRequest(
  found: ShareGroupLookup,
  operation: ShareOperation,
  effects: Effects,
): void {
  switch (operation.kind) {
    case 'shareHeartbeat': {
      const reply = heartbeat(found, operation, effects)
      // A response with an error or an assignment may depend on uncommitted records, so it must
      // wait until those records are committed.
      if (reply.error !== 'NONE' || reply.assignment !== undefined) effects.waitForAppended()
      effects.answer(operation.replyTo, reply)
      break
    }
    case 'describeShareGroup':
      effects.waitForAppended()
      effects.answer(operation.replyTo, described(found, operation.request.groupId))
      break
    case 'emptyShareGroup':
      effects.waitForAppended()
      effects.answer(operation.replyTo, whenEmpty(found, operation, effects))
      break
    default:
      unreachable(operation)
  }
}

function heartbeat(
  found: ShareGroupLookup,
  operation: ShareHeartbeatOperation,
  effects: Effects,
): ShareHeartbeatReply {
  const { groupId, memberId, memberEpoch } = operation.request
  const failure = validateShareHeartbeat(operation.request)
  if (failure !== undefined) return failedHeartbeat(failure)
  if (found === 'other') return failedHeartbeat(notFound(found, groupId))
  // The group does not exist. Return UNKNOWN_MEMBER_ID, because clients rejoin after that error,
  // but stop after GROUP_ID_NOT_FOUND.
  if (found === undefined && memberEpoch !== joinEpoch)
    return failedHeartbeat(unknownMember(memberId))
  if (found === undefined && operation.isFull) return failedHeartbeat(refuseGroup(effects))
  return shareHeartbeat(found ?? new ShareGroup(groupId), operation, effects)
}

function described(group: ShareGroupLookup, groupId: string): DescribedShareGroup {
  if (!(group instanceof ShareGroup)) return { failure: notFound(group, groupId) }
  const members = [...group.members].map(([memberId, { rackId, clientId, clientHost, topics }]) => {
    const assignment = group.assignmentOf(memberId)
    return { memberId, rackId, clientId, clientHost, topics: [...topics], assignment }
  })
  return { failure: undefined, state: group.state, epoch: group.epoch.epoch, members }
}

function whenEmpty(
  found: ShareGroupLookup,
  { request: { groupId, action }, isFull }: Extract<ShareOperation, { kind: 'emptyShareGroup' }>,
  effects: Effects,
): Failure | undefined {
  if (found === undefined && action === 'create') {
    if (isFull) return refuseGroup(effects)
    effects.append(nextEpoch(new ShareGroup(groupId), effects))
    return undefined
  }
  if (!(found instanceof ShareGroup)) return notFound(found, groupId)
  const { size } = found.members
  if (size > 0) {
    const message = `Share group ${groupId.slice(0, 200)} must be empty, but has ${size} member(s). Stop its consumers first.`
    return { error: 'NON_EMPTY_GROUP', message }
  }
  if (action === 'delete') new ShareGroupHandle(found).delete(effects)
  else if (action === 'forget' && found.epoch.topics.size > 0) {
    effects.append({ kind: 'shareEpoch', groupId, value: { ...found.epoch, topics: new Map() } })
  }
  return undefined
}

function notFound(found: 'other' | undefined, groupId: string): Failure {
  const what = found === 'other' ? 'is not a share group' : 'not found'
  return { error: 'GROUP_ID_NOT_FOUND', message: `Group ${groupId.slice(0, 200)} ${what}.` }
}

function refuseGroup(effects: Effects): Failure {
  effects.exhausted('groups')
  return tooManyGroups
}
