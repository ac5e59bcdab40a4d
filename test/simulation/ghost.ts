// What the world outside knows: which records were sent, which were acknowledged and where, which
// were refused. Kept by the clients of a simulation, never by brokers; the checkers compare brokers
// with it.

import { assert } from '@klamm/base'
import { TransactionGhost } from './transactions/transaction-ghost.ts'
import { demand } from './violation.ts'

/** A record is told apart by its value, which is unique in a run. */
export interface SentRecord {
  readonly value: string
  readonly topicId: string
  /** Undefined where the producer chooses. */
  readonly partitionIndex: number | undefined
  readonly producer: string
  /** Order within its producer. */
  readonly order: number
}

export interface AckedRecord {
  readonly value: string
  readonly topicId: string
  readonly partitionIndex: number
  /** -1: nobody could say any more. */
  readonly offset: number
}

/** What clients wanted deleted of one partition; nothing at first. */
export interface Deletion {
  /** Somebody has asked for it, and may yet be heard. */
  readonly askedBefore: number
  /** Somebody was told that it is done. */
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
  /** Told of every promise of a broker, in the moment it reaches the client. */
  onPromise: ((moment: 'ack' | 'deletion') => void) | undefined

  /** In the order of their acknowledgement. */
  get acks(): readonly AckedRecord[] {
    return this.#acks
  }

  /** Records of which the client said that they were not stored. */
  get refusals(): readonly SentRecord[] {
    return this.#refusals
  }

  sent(record: SentRecord): void {
    this.#sent.set(record.value, record)
  }

  /** Partition and offset are what the client was told. */
  acked({ value, topicId, partitionIndex: asked }: SentRecord, partition: number, offset: number) {
    demand('REP-13', asked === undefined || asked === partition, () => {
      return `${value} was sent to partition ${asked}, acknowledged in ${partition}`
    })
    assert(!this.#ackedValues.has(value), 'a record is acknowledged once')
    this.#ackedValues.add(value)
    this.#acks.push({ value, topicId, partitionIndex: partition, offset })
    this.onPromise?.('ack')
  }

  /** The client said that it was not stored and will not be. */
  refused(record: SentRecord): void {
    this.#refusedValues.add(record.value)
    this.#refusals.push(record)
  }

  isRefused(value: string): boolean {
    return this.#refusedValues.has(value)
  }

  /** IDEM-5: never before to anybody. */
  producerIdGiven(producerId: number): void {
    demand('IDEM-5', !this.#producerIds.has(producerId), () => `${producerId} was given twice`)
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
