// Forms a group of two, has one member leave, and then kills the coordinator or leaves that to the
// other faults. Sessions outlast the run, so no session timeout can hide a lost LeaveGroup.
//
// GRP-10 an acknowledged leave survives fail-over: the member can no longer commit, and the
//        remaining member is asked to rejoin

import {
  type ErrorName,
  errorNameOf,
  FindCoordinator,
  Heartbeat,
  JoinGroup,
  LeaveGroup,
  OffsetCommit,
  SyncGroup,
} from '@klamm/protocol'
import { demand } from '../violation.ts'
import { RawClient, type RawClientOptions } from './raw-client.ts'
import type { RawConnection } from './raw-connection.ts'

export interface RawLeaverOptions extends RawClientOptions {
  readonly topic: string
  /** Kills the broker and restarts it later, if this run allows that now. */
  readonly kill: (brokerId: number) => void
}

interface Member {
  readonly groupId: string
  readonly memberId: string
  readonly generationId: number
  readonly groupInstanceId: null
}

const sessionTimeoutMs = 1_800_000
const rebalanceTimeoutMs = 1_000
/** The longest delay between the leave and the check of the group, in ms. */
const maxPauseMs = 3_000
const notAnswered: ReadonlySet<ErrorName | undefined> = new Set([
  undefined,
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'REQUEST_TIMED_OUT',
] as const)

export class RawLeaver {
  readonly failures: unknown[] = []
  readonly #options: RawLeaverOptions
  /** One per member: a JoinGroup blocks its connection. */
  readonly #clients: readonly [RawClient, RawClient]
  #coordinatorId = -1
  #isStopped = false
  #loop: Promise<void> | undefined

  constructor(options: RawLeaverOptions) {
    this.#options = options
    this.#clients = [new RawClient(options), new RawClient(options)]
  }

  start(): void {
    this.#loop = this.#run().catch(error => void this.failures.push(error))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    for (const client of this.#clients) client.close()
  }

  async #run(): Promise<void> {
    const { env, random, kill } = this.#options
    for (let round = 1; !this.#isStopped; round++) {
      const [staying, leaving] = (await this.#form(`leavers-${round}`)) ?? []
      const hasLeft = leaving !== undefined && (await this.#leave(leaving))
      if (hasLeft && random.chance(0.5)) kill(this.#coordinatorId)
      await env.clock.sleep(random.float() * maxPauseMs)
      if (hasLeft && staying !== undefined) await this.#check(staying, leaving)
    }
  }

  /** Forms the group. Returns undefined unless both members synced in the same generation. */
  async #form(groupId: string): Promise<Member[] | undefined> {
    const protocols = [{ name: 'any', metadata: new Uint8Array(0) }]
    const common = { groupId, groupInstanceId: null, protocolType: 'leavers' }
    const join = { ...common, sessionTimeoutMs, rebalanceTimeoutMs, protocols, reason: null }
    const members = await Promise.all(
      this.#clients.map(client =>
        this.#ask(client, groupId, async connection => {
          const joined = await connection.request(JoinGroup, 3, { ...join, memberId: '' })
          const { memberId, generationId } = joined
          const sync = { ...common, memberId, generationId, protocolName: null, assignments: [] }
          const { errorCode } = await connection.request(SyncGroup, 3, sync)
          return errorCode === 0 ? [{ groupId, memberId, generationId, groupInstanceId: null }] : []
        }),
      ),
    )
    const [a, b] = members.flatMap(member => member ?? [])
    return a !== undefined && a.generationId === b?.generationId ? [a, b] : undefined
  }

  async #leave({ groupId, memberId }: Member): Promise<boolean> {
    const body = { groupId, memberId, members: [] }
    const response = await this.#ask(this.#clients[1], groupId, connection => {
      return connection.request(LeaveGroup, 2, body)
    })
    return response?.errorCode === 0
  }

  async #check(staying: Member, left: Member): Promise<void> {
    const [client] = this.#clients
    // Only the current coordinator can acknowledge a commit; a stale one may accept a heartbeat.
    let error = await this.#commit(left)
    for (; notAnswered.has(error); error = await this.#commit(left)) await client.pause()
    demand(
      'GRP-10',
      error !== 'NONE',
      () => `${left.memberId} has left, and its commit is accepted`,
    )
    // If the rebalance was lost, this loop never ends, and the run fails when it stops the writers.
    for (;;) {
      const response = await this.#ask(client, staying.groupId, connection => {
        return connection.request(Heartbeat, 3, staying)
      })
      const answer = response && errorNameOf(response.errorCode)
      if (answer !== 'NONE' && !notAnswered.has(answer)) return
      await client.pause()
    }
  }

  async #commit({ generationId, ...member }: Member): Promise<ErrorName | undefined> {
    const offset = {
      committedOffset: 0,
      committedLeaderEpoch: -1,
      commitTimestamp: -1,
      committedMetadata: null,
    }
    const partitions = [{ partitionIndex: 0, ...offset }]
    const topics = [{ name: this.#options.topic, topicId: '', partitions }]
    const body = { ...member, generationIdOrMemberEpoch: generationId, retentionTimeMs: -1, topics }
    const response = await this.#ask(this.#clients[1], member.groupId, connection => {
      return connection.request(OffsetCommit, 9, body)
    })
    const errorCode = response?.topics[0]?.partitions[0]?.errorCode
    return errorCode === undefined ? undefined : errorNameOf(errorCode)
  }

  /** Sends a request to the coordinator. Undefined if none was found or it did not respond. */
  async #ask<T>(
    client: RawClient,
    groupId: string,
    request: (connection: RawConnection) => Promise<T>,
  ): Promise<T | undefined> {
    const body = { key: '', keyType: 0, coordinatorKeys: [groupId] }
    const response = await client.ask(client.anyBroker(), connection => {
      return connection.request(FindCoordinator, 4, body)
    })
    const found = response?.coordinators[0]
    if (found?.errorCode !== 0) return undefined
    this.#coordinatorId = found.nodeId
    return client.ask(found, request)
  }
}
