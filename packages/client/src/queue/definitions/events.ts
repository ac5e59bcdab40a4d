// What `defineTopic`, the client's open topics and the outbox know of each other.

/** Names the method of `Kafka` that returns its topics. Global, as those of definitions.ts are. */
export const topicsOfClient: unique symbol = Symbol.for('klamm.topics')

/** A valid event, in the form of its record. */
export interface EventRecord {
  readonly key: string | undefined
  /** JSON, until the topic's serializer has replaced it. */
  readonly value: string | Uint8Array
  /** With the event's name. */
  readonly headers: Readonly<Record<string, string | undefined>>
}

export interface TopicSettings {
  /** As `retention.ms`, so -1 is for ever. */
  readonly retentionMs?: number | undefined
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  readonly warnings?: readonly string[]
  readonly create?: boolean | undefined
}
