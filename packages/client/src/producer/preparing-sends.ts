// The sends of a producer whose serializers have an asynchronous step.

import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { maxUnpreparedSends } from '../limits.ts'
import { snapshot } from '../serde/owned.ts'
import { allPrepared, type Preparing, prepareSerializer } from '../serde/prepare.ts'
import { WaitingWrites } from '../serde/waiting-writes.ts'
import type { Flushes } from './flushes.ts'
import type { ProducerBatch } from './messages.ts'
import type { ProducerOptions } from './producer-options.ts'
import type { ResolvedProducerOptions } from './resolve-options.ts'

type Entries<K, V> = ProducerBatch<K, V>['topicMessages']

export class PreparingSends<K, V> {
  readonly waiting: WaitingWrites
  readonly #serializers: ProducerOptions<K, V>
  readonly #options: ResolvedProducerOptions
  readonly #flushes: Flushes

  constructor(
    core: ClientCore,
    given: ProducerOptions<K, V>,
    options: ResolvedProducerOptions,
    flushes: Flushes,
  ) {
    this.waiting = new WaitingWrites(core, options.deliveryTimeoutMs)
    this.#serializers = given
    this.#options = options
    this.#flushes = flushes
  }

  /** Calls `start` with the entries as they are now: the caller may reuse them meanwhile. */
  async run<T>(
    given: Entries<K, V>,
    signal: AbortSignal | undefined,
    start: (entries: Entries<K, V>) => Promise<T>,
  ): Promise<T> {
    const isValid = given.every(({ topic, messages }) => {
      return typeof topic === 'string' && topic !== '' && Array.isArray(messages)
    })
    // `start` has the error messages, and an invalid topic must not reach a serializer.
    if (!isValid) return await start(given)
    if (this.#options.onFull === 'throw' && this.waiting.count >= maxUnpreparedSends) {
      const message = `${maxUnpreparedSends} sends are waiting for a serializer to be prepared`
      throw new KafkaError('ERR_BUFFER_FULL', message)
    }
    let entries = given
    const generation = this.#flushes.begun()
    try {
      return await this.waiting.run({
        topics: entries.map(({ topic }) => topic),
        signal,
        prepare: () => allPrepared(entries.flatMap(entry => this.#prepare(entry))),
        hold: () => {
          entries = given.map(({ topic, messages }) => ({ topic, messages: snapshot(messages) }))
        },
        start: () => start(entries),
      })
    } finally {
      this.#flushes.ended(generation)
    }
  }

  #prepare({ topic, messages }: Entries<K, V>[number]): Preparing[] {
    return (['key', 'value'] as const).map(field => {
      const serializer = this.#serializers[field]
      if (serializer?.prepareSerialize === undefined) return undefined
      const isUsed = messages.some(message => (message?.[field] ?? null) !== null)
      return isUsed ? prepareSerializer(serializer, { topic, field }) : undefined
    })
  }
}
