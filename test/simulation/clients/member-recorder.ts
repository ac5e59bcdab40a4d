// Sits between a consumer and the program that uses it. It observes the messages and events that
// the program receives, checks the consumer's guarantees, and updates the `GroupGhost`.
//
// GRP-2 a member receives only its assigned partitions, one delivery at a time, none while paused
// REP-12 all non-obsolete records are delivered in order; only unprocessed ones are redelivered

import type { Consumer, ConsumerEvents, Message } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import type { GroupGhost } from '../checkers/group-ghost.ts'
import { idHeader } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'

export interface MemberRecorderOptions {
  readonly ghost: GroupGhost
  readonly checkers: Checkers
  readonly topicId: string
  /** The name to use in violation messages. */
  readonly name: string
  /** Set only for a static member. */
  readonly groupInstanceId: string | undefined
  readonly isKip848: boolean
  /**
   * Reports a violation. Throwing it from a listener or handler is not enough, because the consumer
   * would treat it as an application error.
   */
  readonly report: (violation: unknown) => void
}

/** The state of one partition while it is assigned to the member. */
interface Reading {
  /** The next offset to be delivered. Undefined means the group's committed offset. */
  next: number | undefined
  /** The messages that the program is processing. */
  work: Work | undefined
  /** The lowest offset sought in this generation, until the member's position is committed. */
  soughtOffset?: number | undefined
}

/** Messages of one partition that were delivered together. */
export interface Work {
  readonly reading: Reading
  /** Whether the program has called seek() on the partition since the delivery. */
  isOld: boolean
}

type TextMessage = Message<unknown, string>

/** The unique id of a message: its value or, for a tombstone, its id header. */
function idOf({ value, headers }: TextMessage): string {
  return value ?? headers.get(idHeader)?.toString() ?? ''
}

export class MemberRecorder {
  readonly #options: MemberRecorderOptions
  readonly #readings = new Map<number, Reading>()
  /** For each partition that the member no longer owns, the last generation in which it did. */
  readonly #lastGenerations = new Map<number, number>()
  readonly #paused = new Set<number>()
  #generation = -1
  #memberId = ''
  /** The member epoch as of the last heartbeat. */
  #epoch = -1
  /**
   * The member epoch in which partition 0 was revoked. Cleared once a higher epoch confirms the
   * revocation.
   */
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

  /** Records and checks a delivery of messages to the program. */
  given(messages: readonly TextMessage[]): Work {
    return this.#check(() => {
      const { name, ghost, checkers, topicId } = this.#options
      const { partition = -1, offset: first = -1 } = messages[0] ?? {}
      const where = `partition ${partition}`
      const reading = this.#readings.get(partition) ?? { next: undefined, work: undefined }
      const isOurs = this.#readings.has(partition)
      demand('GRP-2', isOurs, () => `${name} received records of ${where}, which it does not own`)
      demand(
        'GRP-2',
        reading.work === undefined,
        () => `${name} handles ${where} twice concurrently`,
      )
      demand(
        'GRP-2',
        !this.#paused.has(partition),
        () => `${name} received records of paused ${where}`,
      )
      if (reading.next === undefined) ghost.found(name, this.#generation, partition, first)
      ghost.given(name, partition, first)
      reading.next ??= first
      let { next } = reading
      for (const message of messages) {
        const { offset } = message
        const isNext =
          offset === next ||
          (offset > next && checkers.isNeedless(topicId, partition, next, offset))
        demand(
          'REP-12',
          isNext,
          () => `${name} received offset ${offset} of ${where}, expected ${next}`,
        )
        checkers.consumed(topicId, partition, offset, idOf(message))
        next = offset + 1
      }
      reading.work = { reading, isOld: false }
      return reading.work
    })
  }

  /** Records that the program has processed a message. */
  handled({ partition, offset }: TextMessage): void {
    this.#options.ghost.handled(partition, offset)
  }

  /**
   * The consumer knows that the message was processed, so it must continue with the next offset.
   */
  passed({ reading, isOld }: Work, { offset }: TextMessage): void {
    if (!isOld) reading.next = offset + 1
  }

  /** Records that the program has finished with a delivery and can accept the next one. */
  ended({ reading }: Work): void {
    reading.work = undefined
  }

  /** Records that the program has called seek(). */
  sought(partition: number, offset: number): void {
    const reading = this.#readings.get(partition)
    if (reading === undefined) return
    reading.next = offset
    reading.soughtOffset = Math.min(offset, reading.soughtOffset ?? offset)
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
      demand(
        'GRP-2',
        !this.#readings.has(partition),
        () => `${name} already owns partition ${partition}`,
      )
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

  /** A restarted consumer has a new member id, so the pending revocation no longer applies. */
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
      return `${name} owns ${[...this.#readings.keys()]}, but was assigned ${partitions}`
    })
    ghost.assigned({ memberId, groupInstanceId, generation: generationId }, partitions)
    for (const partition of this.#added) ghost.ownership?.acquired(memberId, partition)
    // A member that has kept a partition may commit its seek only in the new generation.
    for (const [partition, reading] of this.#readings) {
      if (reading.soughtOffset === undefined) continue
      ghost.sought(generationId, partition, reading.soughtOffset)
      reading.soughtOffset = undefined
    }
  }

  #committed({ offsets, error }: ConsumerEvents['commit']): void {
    for (const { partition, offset } of offsets) {
      const last = this.#readings.has(partition) ? undefined : this.#lastGenerations.get(partition)
      const generation = last ?? this.#generation
      this.#options.ghost.committed(generation, partition, offset, error === undefined)
      const reading = this.#readings.get(partition)
      if (error === undefined && reading?.next === offset) reading.soughtOffset = undefined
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
