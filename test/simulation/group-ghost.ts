// What the members of one group know together, and the rules that they see kept or broken. Messages
// of a partition are told apart by offset; between them are only those that are needless.
//
// GRP-1 one owner per partition and generation   GRP-4 who was left behind commits nothing
// GRP-3, GRP-7 what was committed is found again
// GRP-8 at least once: nobody is given a message, and nothing is committed, before all messages
//       before it were dealt with by somebody

import type { GroupOwnership } from './group-ownership.ts'
import { demand } from './violation.ts'

/** A member in one generation. */
export interface MemberIdentity {
  readonly memberId: string
  /** The same for all processes that are one static member. */
  readonly groupInstanceId: string | undefined
  readonly generation: number
}

interface Commit {
  readonly generation: number
  /** The next offset to read. */
  readonly offset: number
}

/** How far one partition was dealt with, and what the coordinator may have for it. */
interface Progress {
  /** Exclusive end of what was dealt with. */
  handledEnd: number
  /** The last that was acknowledged, or found. */
  committed: Commit
  /** What may replace it without anybody being told. */
  doubtful: Commit[]
}

/** Whether nobody has to be given any message of [from, to). */
export type IsNeedless = (partition: number, from: number, to: number) => boolean

export class GroupGhost {
  /** Set if the group may have KIP-848 members. */
  readonly ownership: GroupOwnership | undefined
  readonly #isNeedless: IsNeedless
  readonly #owners = new Map<string, string>()
  readonly #progress = new Map<number, Progress>()
  #newestGeneration = -1
  /** Somebody in each generation that was left behind, oldest first. */
  readonly #past: MemberIdentity[] = []
  #present: MemberIdentity | undefined
  /** By member id: the identity with which it last had partition 0, which zombies commit. */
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
        return `partition ${partition} has ${owner} and ${name} in generation ${generation}`
      })
      this.#owners.set(key, name)
    }
  }

  /** The coordinator has confirmed that partition 0 no longer belongs to this identity. */
  superseded(member: MemberIdentity): void {
    this.#past.push(member)
  }

  /** Members that may not commit any more in the generation that they were in. */
  get past(): readonly MemberIdentity[] {
    return this.#past
  }

  /** Exclusive end of what members have dealt with. */
  handledEnd(partition: number): number {
    return this.#of(partition).handledEnd
  }

  /** Whether all messages before an offset were dealt with, or need not be. */
  isHandled(partition: number, offset: number): boolean {
    const { handledEnd } = this.#of(partition)
    return offset <= handledEnd || this.#isNeedless(partition, handledEnd, offset)
  }

  /** A member is given a message. */
  given(member: string, partition: number, offset: number): void {
    const { handledEnd } = this.#of(partition)
    demand('GRP-8', this.isHandled(partition, offset), () => {
      return `${member} is given ${offset} of partition ${partition}, ${handledEnd} was skipped`
    })
  }

  /** Nobody is told of less, from now on. */
  committedLeast(partition: number): number {
    const { committed, doubtful } = this.#of(partition)
    return Math.min(committed.offset, ...doubtful.map(each => each.offset))
  }

  /** Somebody is told of an offset, who asked when at least `least` was committed. */
  told(partition: number, offset: number, least: number): void {
    // A member may have gone back in the meantime.
    const known = Math.min(least, this.committedLeast(partition))
    // What was found may be behind records that are gone.
    const isKnown = offset >= known || this.#isNeedless(partition, offset, known)
    demand('GRP-3', isKnown, () => {
      return `${offset} of partition ${partition} is told, and ${known} was committed`
    })
  }

  /** The first message after an assignment tells what the group had committed. */
  found(member: string, generation: number, partition: number, offset: number): void {
    const progress = this.#of(partition)
    const { committed, doubtful } = progress
    // It has stood still since it asked, and has a successor that it does not know of yet.
    if (generation < committed.generation) return
    const least = this.committedLeast(partition)
    demand('GRP-3', offset >= least, () => {
      return `${member} begins at ${offset} of partition ${partition}, ${least} was committed`
    })
    // What lies between may be gone on the leader of now, and there again on the next one.
    const possible = [committed, ...doubtful]
      .map(each => each.offset)
      .filter(from => from <= offset && this.#isNeedless(partition, from, offset))
    this.#stored(progress, { generation, offset: Math.min(offset, ...possible) })
  }

  handled(partition: number, offset: number): void {
    const progress = this.#of(partition)
    progress.handledEnd = Math.max(progress.handledEnd, offset + 1)
  }

  /** The coordinator has answered, or has not, that it has an offset. */
  committed(generation: number, partition: number, offset: number, isStored: boolean): void {
    const progress = this.#of(partition)
    demand('GRP-8', this.isHandled(partition, offset), () => {
      return `${offset} of partition ${partition} is committed, handled is ${progress.handledEnd}`
    })
    if (!isStored) progress.doubtful.push({ generation, offset })
    else if (generation >= progress.committed.generation) {
      this.#stored(progress, { generation, offset })
    }
  }

  /** A member goes back: what it commits from now on may be less than what is committed. */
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

  /** Nothing of an older generation can be stored after it. */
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
