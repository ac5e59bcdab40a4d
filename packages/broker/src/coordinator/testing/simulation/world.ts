// What the simulated members of both protocols share: the coordinator, the requests of the classic
// protocol, and the checks that run after every event.

import type { ErrorName } from '@klamm/protocol/errors'
import type { JoinReply, SyncReply } from '../../group/core/types.ts'
import type { TestBatch } from '../test-log.ts'
import { AssignmentChecker, checkOwnership, checkTarget, demand } from './checkers.ts'
import type { Client } from './client.ts'
import { Commits } from './commits.ts'
import { type Answered, SimulatedCoordinator, type SimulationOptions } from './coordinator.ts'
import { config, partitionCount, rebalanceTimeoutMs, sessionTimeoutMs } from './settings.ts'

export interface SimulatedMember {
  readonly options: { readonly groupId: string; readonly groupInstanceId: string | undefined }
  readonly name: string
  readonly memberId: string
  /** The member's generation or member epoch. */
  readonly generationId: number
  readonly owned: ReadonlySet<number>
  readonly isRunning: boolean
  start(): void
  /** The process dies without leaving the group. */
  kill(): void
  /** Revokes its partitions, leaves the group and exits. */
  stop(): void
  pause(): void
  resume(): void
}

export class World {
  readonly coordinator: SimulatedCoordinator
  readonly commits: Commits
  readonly members: SimulatedMember[] = []
  readonly #assignments = new AssignmentChecker()
  /** Members whose leave was acknowledged. */
  readonly #departed: { readonly groupId: string; readonly memberId: string }[] = []

  constructor(options: SimulationOptions) {
    this.coordinator = new SimulatedCoordinator(options, config)
    this.coordinator.context.setTopic('t', partitionCount)
    this.coordinator.onEvent = appended => this.#check(appended)
    this.commits = new Commits(this.coordinator)
  }

  membersOf(groupId: string): SimulatedMember[] {
    return this.members.filter(({ options }) => options.groupId === groupId)
  }

  /** The member has just started to consume the partitions that it owns. */
  taken(member: SimulatedMember): void {
    const { table } = this.coordinator.shard.groups
    checkOwnership(member, this.membersOf(member.options.groupId), table)
  }

  left(groupId: string, memberId: string): void {
    this.#departed.push({ groupId, memberId })
  }

  join(client: Client, metadata: Uint8Array, done: (answer: Answered<JoinReply>) => void): void {
    const { name, groupId, groupInstanceId } = client.options
    const request = {
      groupId,
      groupInstanceId,
      memberId: client.memberId,
      protocols: [{ name: 'p', metadata }],
      clientId: name,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      requiresKnownMemberId: true,
    }
    const newMemberId = `${name}-${this.coordinator.nextId()}`
    const connection = connectionOf(client)
    this.coordinator.send({ connection, ask: shard => shard.join(request, newMemberId), done })
  }

  sync(
    client: Client,
    assignments: ReadonlyMap<string, Uint8Array>,
    done: (answer: Answered<SyncReply>) => void,
  ): void {
    const identity = identityOf(client)
    const { groupId, groupInstanceId, memberId, generationId } = identity
    const list = [...assignments].map(([id, assignment]) => ({ memberId: id, assignment }))
    // Only classic groups are checked: a consumer group can change an assignment within an epoch.
    let isClassic = false
    this.coordinator.send<SyncReply>({
      connection: connectionOf(client),
      ask: shard => {
        isClassic = shard.groups.groups.has(groupId)
        return shard.sync({ ...identity, assignments: list })
      },
      seen: ({ reply }) => {
        if (reply?.error !== 'NONE' || !isClassic) return
        const owner = groupInstanceId ?? memberId
        this.#assignments.assigned(groupId, generationId, owner, reply.assignment)
      },
      done,
    })
  }

  heartbeat(client: Client, done: (answer: Answered<ErrorName>) => void): void {
    const request = identityOf(client)
    this.coordinator.send<ErrorName>({
      ask: shard => shard.ask(replyTo => ({ kind: 'heartbeat', request, replyTo })),
      done,
    })
  }

  commit(client: Client): void {
    this.commits.commit(identityOf(client), [...client.owned])
  }

  leave(client: Client): void {
    const { groupId, groupInstanceId, memberId } = identityOf(client)
    this.coordinator.send({ ask: shard => shard.leave([{ memberId, groupInstanceId }], groupId) })
  }

  #check(appended: readonly TestBatch[]): void {
    const { table } = this.coordinator.shard.groups
    const records = appended.flatMap(batch => batch.records)
    for (const { kind, groupId } of records) {
      if (kind === 'groupTombstone') this.#assignments.forgotten(groupId)
    }
    for (const group of table.classic.values()) {
      if (group.state !== 'empty') this.commits.inUse(group.groupId)
      if (group.state === 'stable') this.#assignments.stable(group, group.groupId === 'eager')
    }
    for (const group of table.consumer.values()) {
      if (group.members.size > 0) this.commits.inUse(group.groupId)
      if (records.some(({ kind }) => kind === 'targetEpoch')) checkTarget(group)
    }
    for (const { groupId, memberId } of this.#departed) {
      const isBack = table.consumer.get(groupId)?.members.has(memberId) === true
      demand(!isBack, 'GRP-10', () => `${memberId} has left ${groupId}, but is a member`)
    }
  }
}

function identityOf({ options: { groupId, groupInstanceId }, memberId, generationId }: Client) {
  return { groupId, groupInstanceId, memberId, generationId }
}

/**
 * A consumer group trusts the partitions that a request lists, so requests must keep their order.
 */
function connectionOf(client: Client): object | undefined {
  return client.options.groupId === 'mixed' ? client : undefined
}
