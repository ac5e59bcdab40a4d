// Stands between a consumer and the program that consumes: sees what the program sees, holds the
// consumer to its promises and tells the ghost of the group.
//
// GRP-2 a member is given messages of the partitions that it has, one at a time, none while paused
// REP-12 all that are needed, in order; again only what was not done

import type { Consumer, ConsumerEvents, Message } from '@klamm/client'
import type { Checkers } from '../checkers.ts'
import type { GroupGhost } from '../group-ghost.ts'
import { idHeader } from '../log-reading.ts'
import { demand } from '../violation.ts'

export interface MemberRecorderOptions {
  readonly ghost: GroupGhost
  readonly checkers: Checkers
  readonly topicId: string
  /** For messages. */
  readonly name: string
  /** Of a static member. */
  readonly groupInstanceId: string | undefined
  readonly isKip848: boolean
  /** Neither listeners nor handlers may throw: a consumer takes that for the program's trouble. */
  readonly report: (violation: unknown) => void
}

/** One partition for as long as the member has it. */
interface Reading {
  /** The next offset to be given; undefined: wherever the group was. */
  next: number | undefined
  /** What the program is at work on. */
  work: Work | undefined
}

/** Messages of one partition that were given together. */
export interface Work {
  readonly reading: Reading
  /** The program has sent the consumer elsewhere since. */
  isOld: boolean
}

type TextMessage = Message<unknown, string>

/** What tells a message from all others. */
function idOf({ value, headers }: TextMessage): string {
  return value ?? headers.get(idHeader)?.toString() ?? ''
}

export class MemberRecorder {
  readonly #options: MemberRecorderOptions
  readonly #readings = new Map<number, Reading>()
  /** In which generation the member last had partitions that it has not any more. */
  readonly #lastGenerations = new Map<number, number>()
  readonly #paused = new Set<number>()
  #generation = -1
  #memberId = ''
  /** As of the last heartbeat. */
  #epoch = -1
  /** The member epoch in which partition 0 was revoked, until a higher one confirms that. */
  #revokedEpoch: number | undefined
  /** The partitions that the current assignment has added. */
  #added: readonly number[] = []

  constructor(consumer: Consumer<unknown, string>, options: MemberRecorderOptions) {
    this.#options = options
    consumer.on('rebalance', event => this.#check(() => this.#rebalanced(event)))
    consumer.on('join', event => this.#check(() => this.#joined(event)))
    consumer.on('stop', () => this.#gone(this.#readings.keys()))
    consumer.on('stop', () => this.#forgetRevocation())
    consumer.on('heartbeat', ({ generationId }) => this.#heartbeat(generationId))
    consumer.on('commit', event => this.#check(() => this.#committed(event)))
  }

  /** The program was given messages. */
  given(messages: readonly TextMessage[]): Work {
    return this.#check(() => {
      const { name, ghost, checkers, topicId } = this.#options
      const { partition = -1, offset: first = -1 } = messages[0] ?? {}
      const where = `partition ${partition}`
      const reading = this.#readings.get(partition) ?? { next: undefined, work: undefined }
      const isOurs = this.#readings.has(partition)
      demand('GRP-2', isOurs, () => `${name} is given ${where}, which it does not have`)
      demand('GRP-2', reading.work === undefined, () => `${name} is given ${where} twice at once`)
      demand('GRP-2', !this.#paused.has(partition), () => `${name} is given ${where}, it is paused`)
      if (reading.next === undefined) ghost.found(name, this.#generation, partition, first)
      ghost.given(name, partition, first)
      reading.next ??= first
      let { next } = reading
      for (const message of messages) {
        const { offset } = message
        const isNext =
          offset === next ||
          (offset > next && checkers.isNeedless(topicId, partition, next, offset))
        demand('REP-12', isNext, () => `${name} is given ${offset} of ${where}, not ${next}`)
        checkers.consumed(topicId, partition, offset, idOf(message))
        next = offset + 1
      }
      reading.work = { reading, isOld: false }
      return reading.work
    })
  }

  /** The program has dealt with a message. */
  handled({ partition, offset }: TextMessage): void {
    this.#options.ghost.handled(partition, offset)
  }

  /** The consumer knows that the program has, so it goes on behind it. */
  passed({ reading, isOld }: Work, { offset }: TextMessage): void {
    if (!isOld) reading.next = offset + 1
  }

  /** The program is free for the next. */
  ended({ reading }: Work): void {
    reading.work = undefined
  }

  /** The program has the consumer go on somewhere else. */
  sought(partition: number, offset: number): void {
    const reading = this.#readings.get(partition)
    if (reading === undefined) return
    reading.next = offset
    if (reading.work !== undefined) reading.work.isOld = true
    this.#options.ghost.sought(this.#generation, partition, offset)
  }

  paused(partition: number): void {
    this.#paused.add(partition)
  }

  resumed(): void {
    this.#paused.clear()
  }

  #rebalanced({ assigned, revoked, lost }: ConsumerEvents['rebalance']): void {
    this.#gone([...revoked, ...lost].map(({ partition }) => partition))
    const isFirstRevoked = revoked.some(({ partition }) => partition === 0)
    if (isFirstRevoked && this.#options.isKip848) this.#revokedEpoch = this.#epoch
    this.#added = assigned.map(({ partition }) => partition)
    for (const { partition } of assigned) {
      const { name } = this.#options
      demand('GRP-2', !this.#readings.has(partition), () => `${name} had ${partition} already`)
      this.#readings.set(partition, { next: undefined, work: undefined })
    }
  }

  #heartbeat(epoch: number): void {
    this.#epoch = epoch
    const generation = this.#revokedEpoch
    if (generation === undefined || epoch <= generation) return
    const { ghost, groupInstanceId } = this.#options
    ghost.superseded({ memberId: this.#memberId, groupInstanceId, generation })
    this.#forgetRevocation()
  }

  /** A consumer that runs again has another member id. */
  #forgetRevocation(): void {
    this.#revokedEpoch = undefined
  }

  #gone(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      this.#readings.delete(partition)
      this.#options.ghost.ownership?.released(this.#memberId, partition)
      this.#lastGenerations.set(partition, this.#generation)
    }
  }

  #joined({ memberId, generationId, assignment }: ConsumerEvents['join']): void {
    this.#generation = generationId
    this.#memberId = memberId
    const { name, ghost, groupInstanceId } = this.#options
    const partitions = assignment.map(({ partition }) => partition)
    const hasNoOther = this.#readings.size === partitions.length
    demand('GRP-2', hasNoOther, () => {
      return `${name} has ${[...this.#readings.keys()]}, it was assigned ${partitions}`
    })
    ghost.assigned({ memberId, groupInstanceId, generation: generationId }, partitions)
    for (const partition of this.#added) ghost.ownership?.acquired(memberId, partition)
  }

  #committed({ offsets, error }: ConsumerEvents['commit']): void {
    for (const { partition, offset } of offsets) {
      const last = this.#readings.has(partition) ? undefined : this.#lastGenerations.get(partition)
      const generation = last ?? this.#generation
      this.#options.ghost.committed(generation, partition, offset, error === undefined)
    }
  }

  #check<T>(look: () => T): T {
    try {
      return look()
    } catch (violation) {
      this.#options.report(violation)
      throw violation
    }
  }
}
