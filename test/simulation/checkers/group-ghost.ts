// Ghost state of one group: the combined observations of its members, and the invariants checked
// against them. Messages are identified by offset, and only obsolete records may be skipped.
//
// GRP-1 one owner per partition and generation   GRP-4 a stale member cannot commit
// GRP-3, GRP-7 a committed offset is never lost
// GRP-8 at least once: no message is delivered, and no offset is committed, until every earlier
//       message has been processed by some member

import { demand } from '../violation.ts'
import type { GroupOwnership } from './group-ownership.ts'

/** A member in one generation. */
export interface MemberIdentity {
  readonly memberId: string
  /** Shared by all successive processes of one static member. */
  readonly groupInstanceId: string | undefined
  readonly generation: number
}

interface Commit {
  readonly generation: number
  /** The next offset to read. */
  readonly offset: number
}

/** How far one partition has been processed, and which offsets the coordinator may have stored. */
interface Progress {
  /** The offset after the highest processed message. */
  handledEnd: number
  /** The last commit that was acknowledged, or inferred from a member's start offset. */
  committed: Commit
  /** Commits with an unknown result, and seeks, which may replace `committed` unnoticed. */
  doubtful: Commit[]
}

/** Whether all messages in [from, to) are obsolete, so that none has to be delivered. */
export type IsNeedless = (partition: number, from: number, to: number) => boolean

export class GroupGhost {
  /** Set if the group may have KIP-848 members. */
  readonly ownership: GroupOwnership | undefined
  readonly #isNeedless: IsNeedless
  readonly #owners = new Map<string, string>()
  readonly #progress = new Map<number, Progress>()
  #newestGeneration = -1
  /** One member of each superseded generation, oldest first. */
  readonly #past: MemberIdentity[] = []
  #present: MemberIdentity | undefined
  /** By member id: the identity with which it last owned partition 0, which zombies commit to. */
  readonly #withFirstPartition = new Map<string, MemberIdentity>()

  constructor(isNeedless: IsNeedless, ownership?: GroupOwnership) {
    this.ownership = ownership
    this.#isNeedless = isNeedless
  }

  assigned(member: MemberIdentity, partitions: readonly number[]): void {
    const { generation, groupInstanceId: name = member.memberId } = member
    if (this.ownership !== undefined) this.#notePastEpoch(member, partitions)
    else if (generation > this.#newestGeneration) {
      this.#newestGeneration = generation
      if (this.#present !== undefined) this.#past.push(this.#present)
      this.#present = member
    }
    for (const partition of partitions) {
      const key = `${generation}/${partition}`
      const owner = this.#owners.get(key)
      demand('GRP-1', owner === undefined || owner === name, () => {
        return `${owner} and ${name} both own partition ${partition} in generation ${generation}`
      })
      this.#owners.set(key, name)
    }
  }

  /** The coordinator has confirmed that partition 0 no longer belongs to this identity. */
  superseded(member: MemberIdentity): void {
    this.#past.push(member)
  }

  /** Stale identities: these members may no longer commit with the generation that they had. */
  get past(): readonly MemberIdentity[] {
    return this.#past
  }

  /** The offset after the highest message that any member has processed. */
  handledEnd(partition: number): number {
    return this.#of(partition).handledEnd
  }

  /** Whether all messages before `offset` have been processed or are obsolete. */
  isHandled(partition: number, offset: number): boolean {
    const { handledEnd } = this.#of(partition)
    return offset <= handledEnd || this.#isNeedless(partition, handledEnd, offset)
  }

  /** Checks that no unprocessed message was skipped when a member receives this offset. */
  given(member: string, partition: number, offset: number): void {
    const { handledEnd } = this.#of(partition)
    demand('GRP-8', this.isHandled(partition, offset), () => {
      return `${member} received offset ${offset} of partition ${partition}, skipping ${handledEnd}`
    })
  }

  /** The lowest committed offset that the coordinator may return from now on. */
  committedLeast(partition: number): number {
    const { committed, doubtful } = this.#of(partition)
    return Math.min(committed.offset, ...doubtful.map(each => each.offset))
  }

  /** Checks a fetched offset. At least `least` was committed when the request was sent. */
  told(partition: number, offset: number, least: number): void {
    // A member may have rewound its position since the request was sent.
    const known = Math.min(least, this.committedLeast(partition))
    // An offset inferred by found() may lie past deleted records that follow the real commit.
    const isKnown = offset >= known || this.#isNeedless(partition, offset, known)
    demand('GRP-3', isKnown, () => {
      return `OffsetFetch returned ${offset} for partition ${partition}, but ${known} was committed`
    })
  }

  /** Infers the group's committed offset from the first message after an assignment. */
  found(member: string, generation: number, partition: number, offset: number): void {
    const progress = this.#of(partition)
    const { committed, doubtful } = progress
    // The member was paused after it fetched the offset, and does not know yet that it has been
    // replaced.
    if (generation < committed.generation) return
    const least = this.committedLeast(partition)
    demand('GRP-3', offset >= least, () => {
      return `${member} starts at ${offset} of partition ${partition}, but ${least} was committed`
    })
    // The records between a commit and `offset` may be deleted on the current leader but still
    // exist on the next one.
    const possible = [committed, ...doubtful]
      .map(each => each.offset)
      .filter(from => from <= offset && this.#isNeedless(partition, from, offset))
    this.#stored(progress, { generation, offset: Math.min(offset, ...possible) })
  }

  handled(partition: number, offset: number): void {
    const progress = this.#of(partition)
    progress.handledEnd = Math.max(progress.handledEnd, offset + 1)
  }

  /** Records an offset commit. `isStored` is false if the coordinator did not acknowledge it. */
  committed(generation: number, partition: number, offset: number, isStored: boolean): void {
    const progress = this.#of(partition)
    demand('GRP-8', this.isHandled(partition, offset), () => {
      return `partition ${partition}: committed ${offset}, processed up to ${progress.handledEnd}`
    })
    if (!isStored) progress.doubtful.push({ generation, offset })
    else if (generation >= progress.committed.generation) {
      this.#stored(progress, { generation, offset })
    }
  }

  /** Records a seek. The member's later commits may be lower than the current committed offset. */
  sought(generation: number, partition: number, offset: number): void {
    this.#of(partition).doubtful.push({ generation, offset })
  }

  /**
   * In a KIP-848 group each member has its own epoch, and an older one stays valid for partitions
   * that the member has held ever since.
   */
  #notePastEpoch(member: MemberIdentity, partitions: readonly number[]): void {
    const earlier = this.#withFirstPartition.get(member.memberId)
    if (partitions.includes(0)) this.#withFirstPartition.set(member.memberId, member)
    else if (earlier !== undefined && earlier.generation < member.generation) {
      this.#withFirstPartition.delete(member.memberId)
      this.#past.push(earlier)
    }
  }

  /** Records a stored commit. No commit of an older generation can be stored after it. */
  #stored(progress: Progress, commit: Commit): void {
    progress.committed = commit
    progress.doubtful = progress.doubtful.filter(({ generation }) => {
      return generation >= commit.generation
    })
  }

  #of(partition: number): Progress {
    let progress = this.#progress.get(partition)
    if (progress === undefined) {
      progress = { handledEnd: 0, committed: { generation: -1, offset: 0 }, doubtful: [] }
      this.#progress.set(partition, progress)
    }
    return progress
  }
}
