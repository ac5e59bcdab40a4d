// Ghost state, which exists only for verification: which records were sent, which were acknowledged
// and at what offset, and which were rejected. Only the clients of a simulation update it, never
// the brokers. The checkers compare the brokers' state with it.

import { assert } from '@klamm/base'
import { TransactionGhost } from '../transactions/transaction-ghost.ts'
import { demand } from '../violation.ts'

/** A record is identified by its value, which is unique within a run. */
export interface SentRecord {
  readonly value: string
  readonly topicId: string
  /** Undefined if the producer chooses the partition. */
  readonly partitionIndex: number | undefined
  readonly producer: string
  /** The position of the record in its producer's send order. */
  readonly order: number
}

export interface AckedRecord {
  readonly value: string
  readonly topicId: string
  readonly partitionIndex: number
  /** -1 if the acknowledgement did not include the offset. */
  readonly offset: number
}

/** The DeleteRecords offsets of one partition. Both start at 0. */
export interface Deletion {
  /** The highest offset that a client has requested. The request may still take effect. */
  readonly askedBefore: number
  /** The highest offset for which a client has received a successful response. */
  readonly deletedBefore: number
}

const noDeletion: Deletion = { askedBefore: 0, deletedBefore: 0 }

export class Ghost {
  readonly transactions = new TransactionGhost()
  readonly #sent = new Map<string, SentRecord>()
  readonly #ackedValues = new Set<string>()
  readonly #refusedValues = new Set<string>()
  readonly #acks: AckedRecord[] = []
  readonly #refusals: SentRecord[] = []
  readonly #producerIds = new Set<number>()
  /** By topic id and partition. */
  readonly #deletions = new Map<string, Deletion>()
  /** Producers whose state the brokers have expired once. */
  readonly expiredProducerIds = new Set<number>()
  /** Called when the acknowledgement of a record or of a deletion reaches a client. */
  onPromise: ((moment: 'ack' | 'deletion') => void) | undefined

  /** The acknowledged records, in order of acknowledgement. */
  get acks(): readonly AckedRecord[] {
    return this.#acks
  }

  /** The records that the client reported as not stored. */
  get refusals(): readonly SentRecord[] {
    return this.#refusals
  }

  sent(record: SentRecord): void {
    this.#sent.set(record.value, record)
  }

  /** Records an acknowledgement, with the partition and offset that the client received. */
  acked({ value, topicId, partitionIndex: asked }: SentRecord, partition: number, offset: number) {
    demand('REP-13', asked === undefined || asked === partition, () => {
      return `${value} was sent to partition ${asked}, acknowledged in ${partition}`
    })
    assert(!this.#ackedValues.has(value), 'a record must be acknowledged only once')
    this.#ackedValues.add(value)
    this.#acks.push({ value, topicId, partitionIndex: partition, offset })
    this.onPromise?.('ack')
  }

  /** The client has reported that the record was not stored and never will be. */
  refused(record: SentRecord): void {
    this.#refusedValues.add(record.value)
    this.#refusals.push(record)
  }

  isRefused(value: string): boolean {
    return this.#refusedValues.has(value)
  }

  /** IDEM-5: checks that this producer id has never been issued before. */
  producerIdGiven(producerId: number): void {
    demand(
      'IDEM-5',
      !this.#producerIds.has(producerId),
      () => `producer id ${producerId} was issued twice`,
    )
    this.#producerIds.add(producerId)
  }

  deletion(topicId: string, partitionIndex: number): Deletion {
    return this.#deletions.get(`${topicId}-${partitionIndex}`) ?? noDeletion
  }

  deletionAsked(topicId: string, partitionIndex: number, offset: number): void {
    const before = this.deletion(topicId, partitionIndex)
    const askedBefore = Math.max(before.askedBefore, offset)
    this.#deletions.set(`${topicId}-${partitionIndex}`, { ...before, askedBefore })
  }

  deletionDone(topicId: string, partitionIndex: number, offset: number): void {
    const before = this.deletion(topicId, partitionIndex)
    const deletedBefore = Math.max(before.deletedBefore, offset)
    this.#deletions.set(`${topicId}-${partitionIndex}`, { ...before, deletedBefore })
    this.onPromise?.('deletion')
  }

  sentRecord(value: string): SentRecord | undefined {
    return this.#sent.get(value)
  }
}
