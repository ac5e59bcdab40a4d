// Interfaces for serializing keys and values. They are never called for a null key or value, which
// stays null in both directions.

/** The topic and field being serialized or deserialized. */
export interface SerdeContext {
  readonly topic: string
  readonly field: 'key' | 'value'
}

/** Turns a key or a value into bytes. */
export interface Serializer<T> {
  /**
   * Returns bytes, or a string to send as UTF-8 (cheaper than encoding it here). It may reuse a
   * buffer for the bytes. If it throws,
   * nothing is sent and the send fails with ERR_SERIALIZATION, with the thrown error as `cause`.
   */
  serialize(value: T, context: SerdeContext): Uint8Array | string
  /**
   * An optional asynchronous step before `serialize`, such as registering a schema. It is called
   * for each send, and returns undefined if there is nothing to wait for. Sends to one topic keep
   * their order. If the promise rejects, the step is retried until the delivery timeout. An error
   * with `retriable: false` instead fails the send with ERR_SERIALIZATION.
   */
  prepareSerialize?(context: SerdeContext): PromiseLike<void> | undefined
}

/** Turns the bytes of a key or a value into a `T`. */
export interface Deserializer<T> {
  /**
   * `bytes` is a view into a shared buffer and must not be modified. An error thrown by this method
   * is wrapped in ERR_SERIALIZATION.
   */
  deserialize(bytes: Uint8Array, context: SerdeContext): T
  /**
   * An optional asynchronous step before `deserialize`, such as loading a schema. It is called for
   * each record, and returns undefined if there is nothing to wait for. Later records of the
   * partition wait too. If the promise rejects, the step is retried without a time limit. An error
   * with `retriable: false` instead counts as if `deserialize` had thrown it.
   */
  prepareDeserialize?(bytes: Uint8Array, context: SerdeContext): PromiseLike<void> | undefined
}

/**
 * A serializer and deserializer for one format. Producers accept `In` and consumers return `Out`;
 * they differ when a schema applies defaults or transforms.
 */
export interface Serde<In, Out = In> extends Serializer<In>, Deserializer<Out> {}
