// Generates the ids of a job store's jobs, which tell what it means if the store does not know one.

import { Buffer } from 'node:buffer'
import { murmur2, type Random } from '@klamm/base'
import { randomId, timeOfId } from '../payloads/records.ts'

/**
 * Nobody learns a `stored` id before the store has its job. An `early` one is known before: its job
 * comes through an SQL outbox, a transaction, a flow or a step.
 */
export type IdKind = 'stored' | 'early'

const marks: Readonly<Record<IdKind, string>> = { stored: '0', early: '00' }
const tagLength = 3

/**
 * The ids have the form of `JobIds`. The kind is the number of zeros before the counter; stored
 * ids may have none. The instance begins with a hash of the topic, because a user may choose
 * the id of one queue's job for a job in another.
 */
export class StoreIds {
  readonly #tag: string
  readonly #instance: string
  #count = 0

  constructor(random: Random, topic: string) {
    const hash = (murmur2(Buffer.from(topic)) >>> 0) % 36 ** tagLength
    this.#tag = hash.toString(36).padStart(tagLength, '0')
    this.#instance = this.#tag + randomId(random, 10).slice(tagLength)
  }

  next(wallMs: number, kind: IdKind): string {
    return `${wallMs.toString(36)}.${this.#instance}_${marks[kind]}${(++this.#count).toString(36)}`
  }

  /** Undefined for an id that has no kind, or that a user or another queue has made. */
  kindOf(id: string): IdKind | undefined {
    if (timeOfId(id) === undefined || !id.includes(`.${this.#tag}`)) return undefined
    const mark = /_(0+)[1-9a-z]/.exec(id)?.[1]
    return mark === marks.stored ? 'stored' : mark === marks.early ? 'early' : undefined
  }
}
