// The share sessions of one broker (KIP-932): one for each group and member, with its epoch and the
// partitions that it fetches from.

import type { ShareError } from './acknowledgements.ts'

export interface TopicPartition {
  readonly topicId: string
  readonly partitionIndex: number
}

export interface SessionRequest {
  readonly groupId: string
  readonly memberId: string
  /** The share session epoch: 0 opens a session, and -1 marks the session's last request. */
  readonly epoch: number
  /** Partitions to fetch from, in addition to those of earlier requests. */
  readonly added: readonly TopicPartition[]
  readonly forgotten: readonly TopicPartition[]
}

export interface SessionLimits {
  readonly maxSessions: number
  /** The maximum number of partitions in all sessions together. */
  readonly maxPartitions: number
}

export interface ShareSession {
  readonly groupId: string
  readonly memberId: string
  /** The partitions of the session, keyed by `partitionKey`. */
  readonly partitions: Map<string, TopicPartition>
  nextEpoch: number
}

const maxEpoch = 0x7fff_ffff

export function partitionKey({ topicId, partitionIndex }: TopicPartition): string {
  return `${topicId}-${partitionIndex}`
}

export class ShareSessions {
  readonly #sessions = new Map<string, ShareSession>()
  #partitionCount = 0

  get size(): number {
    return this.#sessions.size
  }

  find(groupId: string, memberId: string): ShareSession | undefined {
    return this.#sessions.get(keyOf(groupId, memberId))
  }

  /**
   * Opens or continues a share session. If this method returns an error, an existing session stays
   * open and unchanged. Call `remove` to end a session.
   */
  begin(request: SessionRequest, limits: SessionLimits): ShareSession | ShareError {
    const { groupId, memberId, epoch } = request
    const known = this.find(groupId, memberId)
    if (epoch !== 0 && known === undefined) {
      const message = 'this member has no share session on this broker; open one with epoch 0'
      return { error: 'SHARE_SESSION_NOT_FOUND', message }
    }
    if (epoch === -1 && known !== undefined) return known
    if (epoch !== 0 && epoch !== known?.nextEpoch) {
      const message = `the share session epoch must be ${known?.nextEpoch}, got ${epoch}`
      return { error: 'INVALID_SHARE_SESSION_EPOCH', message }
    }
    const kept = epoch === 0 ? undefined : known
    const added = request.added.filter(each => kept?.partitions.has(partitionKey(each)) !== true)
    const freed = epoch === 0 ? (known?.partitions.size ?? 0) : 0
    const error = this.#limitError(known === undefined, added.length - freed, limits)
    if (error !== undefined) return error
    if (epoch === 0 && known !== undefined) this.remove(known)
    const session = kept ?? { groupId, memberId, partitions: new Map(), nextEpoch: 0 }
    if (epoch === 0) this.#sessions.set(keyOf(groupId, memberId), session)
    session.nextEpoch = epoch === maxEpoch ? 1 : epoch + 1
    this.#partitionCount -= session.partitions.size
    for (const { topicId, partitionIndex } of added) {
      const partition = { topicId, partitionIndex }
      session.partitions.set(partitionKey(partition), partition)
    }
    for (const partition of request.forgotten) session.partitions.delete(partitionKey(partition))
    this.#partitionCount += session.partitions.size
    return session
  }

  remove(session: ShareSession): void {
    const key = keyOf(session.groupId, session.memberId)
    if (this.#sessions.get(key) !== session) return
    this.#sessions.delete(key)
    this.#partitionCount -= session.partitions.size
  }

  #limitError(isNew: boolean, partitions: number, limits: SessionLimits): ShareError | undefined {
    const error = 'SHARE_SESSION_LIMIT_REACHED'
    if (isNew && this.#sessions.size >= limits.maxSessions) {
      const message = `the broker has ${this.#sessions.size} share sessions; raise group.share.max.share.sessions`
      return { error, message }
    }
    if (partitions <= 0 || this.#partitionCount + partitions <= limits.maxPartitions)
      return undefined
    const message = `the share sessions of a broker may have at most ${limits.maxPartitions} partitions in total`
    return { error, message }
  }
}

function keyOf(groupId: string, memberId: string): string {
  return `${memberId.length} ${memberId}${groupId}`
}
