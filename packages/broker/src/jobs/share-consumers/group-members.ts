// Tells a store's leader which members the queue's share group has. A Kafka client that is busy
// with a job sends nothing to the leader, but its heartbeats still reach the group's coordinator.

import { shardPartition } from '@klamm/base'
import { Deadline, NetworkError, TaskScope, TimeoutError } from '@klamm/base/env'
import { errorCodes, KafkaError, ShareGroupDescribe } from '@klamm/protocol'
import { offsetsTopic } from '../../metadata/controller/topic-names.ts'
import { noLeader } from '../../metadata/index.ts'
import type { ForwardingServices } from '../forwarding/forwarders.ts'

/** The least time between two requests to the coordinator. */
export const memberCheckMs = 2_000
const responseTimeoutMs = 10_000
/** How long a member counts as alive while the coordinator does not respond. */
const maxUnknownMs = 60_000

export class GroupMembers {
  readonly #groupId: string
  readonly #services: ForwardingServices
  #scope: TaskScope | undefined
  /** The last response, with the monotonic time of its request. */
  #known: { readonly atMs: number; readonly ids: ReadonlySet<string> } | undefined
  #nextRequestMs = 0

  constructor(groupId: string, services: ForwardingServices) {
    this.#groupId = groupId
    this.#services = services
  }

  /**
   * Judges by the responses since the monotonic time `sinceMs`, and requests a newer one. Call it
   * again after `memberCheckMs`.
   */
  mayBeAlive(memberId: string, sinceMs: number): boolean {
    const { clock, onFailure } = this.#services
    const nowMs = clock.monotonicMs()
    if (nowMs >= this.#nextRequestMs) {
      this.#nextRequestMs = Number.POSITIVE_INFINITY
      this.#scope ??= new TaskScope((_task, error) => onFailure(error))
      this.#scope.spawn('describe a share group', async signal => {
        const ids = await this.#describe(signal)
        if (ids !== undefined) this.#known = { atMs: nowMs, ids }
        this.#nextRequestMs = nowMs + memberCheckMs
      })
    }
    const known = this.#known
    if (known === undefined || known.atMs < sinceMs) return nowMs < sinceMs + maxUnknownMs
    return known.ids.has(memberId) && nowMs < known.atMs + maxUnknownMs
  }

  close(): void {
    if (this.#scope !== undefined) this.#services.release(this.#scope)
  }

  /** Resolves with undefined if the coordinator is unavailable. */
  async #describe(signal: AbortSignal): Promise<ReadonlySet<string> | undefined> {
    const { clock, image, send } = this.#services
    const shards = image().topics.byName(offsetsTopic)?.partitions
    if (shards === undefined) return new Set()
    const brokerId = shards[shardPartition(this.#groupId, shards.length)]?.leader ?? noLeader
    if (brokerId === noLeader) return undefined
    using deadline = new Deadline(clock, responseTimeoutMs, 'describing a share group', signal)
    const request = { groupIds: [this.#groupId], includeAuthorizedOperations: false }
    try {
      const [group] = (await send(brokerId, ShareGroupDescribe, 1, request, deadline.signal)).groups
      if (group?.errorCode === errorCodes.GROUP_ID_NOT_FOUND) return new Set()
      if (group?.errorCode !== errorCodes.NONE) return undefined
      return new Set(group.members.map(({ memberId }) => memberId))
    } catch (error) {
      const types = [KafkaError, NetworkError, TimeoutError]
      if (types.some(type => error instanceof type)) return undefined
      throw error
    }
  }
}
