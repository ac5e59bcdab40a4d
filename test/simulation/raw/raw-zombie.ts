// Commits offsets on behalf of members of past generations, as an isolated member would that has
// not noticed a rebalance. The commit must be rejected in every state of the group (GRP-4).

import { errorNameOf, FindCoordinator, OffsetCommit } from '@klamm/protocol'
import type { GroupGhost, MemberIdentity } from '../checkers/group-ghost.ts'
import { demand } from '../violation.ts'
import { type BrokerAddress, RawClient, type RawClientOptions } from './raw-client.ts'

export interface RawZombieOptions extends RawClientOptions {
  readonly groupId: string
  readonly topic: string
  readonly ghost: GroupGhost
}

const meanPauseMs = 1_000

export class RawZombie {
  readonly #options: RawZombieOptions
  readonly #client: RawClient
  #isStopped = false
  #loop: Promise<void> | undefined
  readonly failures: unknown[] = []

  constructor(options: RawZombieOptions) {
    this.#options = options
    this.#client = new RawClient(options)
  }

  start(): void {
    this.#loop = this.#run().catch((error: unknown) => {
      this.failures.push(error)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    this.#client.close()
  }

  async #run(): Promise<void> {
    const { env, random, ghost } = this.#options
    while (!this.#isStopped) {
      await env.clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (ghost.past.length === 0) continue
      const member = random.pick(ghost.past)
      const coordinator = await this.#coordinator()
      const error = coordinator && (await this.#commit(coordinator, member))
      demand('GRP-4', error !== 'NONE', () => {
        return `zombie ${member.memberId} committed in generation ${member.generation} successfully`
      })
    }
  }

  async #coordinator(): Promise<BrokerAddress | undefined> {
    const body = { key: '', keyType: 0, coordinatorKeys: [this.#options.groupId] }
    const response = await this.#client.ask(this.#client.anyBroker(), connection =>
      connection.request(FindCoordinator, 4, body),
    )
    const found = response?.coordinators[0]
    return found?.errorCode === 0 ? { host: found.host, port: found.port } : undefined
  }

  /** Resolves with the error name, or with undefined if there was no response. */
  async #commit(
    coordinator: BrokerAddress,
    { memberId, groupInstanceId, generation }: MemberIdentity,
  ): Promise<string | undefined> {
    const { groupId, topic } = this.#options
    const partition = {
      partitionIndex: 0,
      committedOffset: 0,
      committedLeaderEpoch: -1,
      commitTimestamp: -1,
      committedMetadata: null,
    }
    const response = await this.#client.ask(coordinator, connection =>
      connection.request(OffsetCommit, 9, {
        groupId,
        generationIdOrMemberEpoch: generation,
        memberId,
        groupInstanceId: groupInstanceId ?? null,
        retentionTimeMs: -1,
        topics: [{ name: topic, topicId: '', partitions: [partition] }],
      }),
    )
    const errorCode = response?.topics[0]?.partitions[0]?.errorCode
    return errorCode === undefined ? undefined : errorNameOf(errorCode)
  }
}
