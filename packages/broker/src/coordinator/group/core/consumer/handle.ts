// The coordinator's interface to a consumer group (KIP-848): dispatches operations to handlers.

import { unreachable } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { GroupContext } from '../context.ts'
import type { Effects } from '../effects.ts'
import type { GroupHandle } from '../handle.ts'
import type { MemberOperation } from '../operation.ts'
import { consumerProtocolType } from '../subscription.ts'
import type { ListedGroup, OffsetCommitRequest, OffsetFetchRequest } from '../types.ts'
import { classicHeartbeat, classicJoin, classicLeave, classicSync } from './classic-members.ts'
import { Draft } from './draft.ts'
import type { ConsumerGroup } from './group.ts'
import { eraseGroup, removeMember } from './members.ts'
import { afterRemoval } from './migration.ts'
import { validateCommit, validateFetch } from './offsets.ts'
import { type AnyPartitions, listOf } from './partitions.ts'
import { patternResolved } from './patterns.ts'
import { assignorOf } from './target.ts'
import type { DescribedConsumerGroup, DescribedPartitions } from './types.ts'

export class ConsumerGroupHandle implements GroupHandle {
  readonly isStored = true
  readonly #group: ConsumerGroup

  constructor(group: ConsumerGroup) {
    this.#group = group
  }

  get memberCount(): number {
    return this.#group.members.size
  }

  get isEmpty(): boolean {
    return this.memberCount === 0
  }

  get idleSinceWallMs(): number | undefined {
    return this.isEmpty ? this.#group.epoch.wallMs : undefined
  }

  decide(operation: MemberOperation, effects: Effects): void {
    using draft = new Draft(this.#group, effects)
    switch (operation.kind) {
      case 'patternResolved':
        patternResolved(draft, operation)
        break
      case 'join':
        effects.waitForAppended()
        effects.answer(operation.replyTo, classicJoin(draft, operation))
        break
      case 'sync':
        effects.waitForAppended()
        effects.answer(operation.replyTo, classicSync(draft, operation.request))
        break
      case 'heartbeat':
        effects.answer(operation.replyTo, classicHeartbeat(draft, operation.request))
        break
      case 'leave':
        effects.waitForAppended()
        effects.answer(operation.replyTo, classicLeave(draft, operation.request))
        break
      case 'sessionExpired':
      case 'rebalanceExpired':
        if (!this.#group.members.has(operation.memberId)) break
        removeMember(draft, operation.memberId)
        afterRemoval(draft)
        break
      case 'joinExpired':
      case 'syncExpired':
        break
      default:
        unreachable(operation)
    }
  }

  validateCommit(request: OffsetCommitRequest): ErrorName {
    return validateCommit(this.#group, request)
  }

  validateFetch(request: OffsetFetchRequest): ErrorName {
    return validateFetch(this.#group, request)
  }

  subscribedTopics(): ReadonlySet<string> {
    return this.#group.subscribedTopics()
  }

  listed(): ListedGroup {
    const { groupId, state } = this.#group
    return { groupId, protocolType: consumerProtocolType, state, type: 'consumer' }
  }

  delete(effects: Effects): void {
    using draft = new Draft(this.#group, effects)
    eraseGroup(draft)
  }
}

export function describedConsumerGroup(
  group: ConsumerGroup,
  { config, context }: Effects,
): DescribedConsumerGroup {
  return {
    groupId: group.groupId,
    failure: undefined,
    state: group.state,
    groupEpoch: group.epoch.epoch,
    assignmentEpoch: group.targetEpoch.epoch,
    assignor: assignorOf(group, config.consumer),
    members: [...group.members].map(([memberId, member]) => {
      const { instanceId, rackId, clientId, clientHost, pattern } = member
      const { epoch, assigned } = group.assignmentOf(memberId)
      return {
        memberId,
        instanceId,
        rackId,
        memberEpoch: epoch,
        clientId,
        clientHost,
        topics: [...member.topics],
        pattern,
        isClassic: member.classic !== undefined,
        assignment: describedPartitions(assigned, context),
        target: describedPartitions(group.targetOf(memberId), context),
      }
    }),
  }
}

function describedPartitions(set: AnyPartitions, context: GroupContext): DescribedPartitions[] {
  return listOf(set).flatMap(partitions => {
    const topicName = context.topicById(partitions.topicId)?.name
    return topicName === undefined ? [] : [{ ...partitions, topicName }]
  })
}
