// Calls serializers and deserializers, and wraps any error they throw in an error that names the
// topic and the record field.

import { messageOf } from '@klamm/base/env'
import { KafkaError } from '../errors.ts'
import { withoutText } from './json-syntax.ts'
import type { Deserializer, SerdeContext, Serializer } from './serde.ts'

/**
 * Calls the serializer. If it throws, throws ERR_SERIALIZATION with the original error as the
 * cause.
 */
export function serialized<T>(
  serializer: Serializer<T>,
  value: T,
  context: SerdeContext,
): Uint8Array | string {
  let data: unknown
  try {
    data = serializer.serialize(value, context)
  } catch (cause) {
    throw serializationError(context, `cannot be serialized: ${messageOf(cause)}`, cause)
  }
  if (typeof data === 'string' || data instanceof Uint8Array) return data
  throw serializationError(
    context,
    'cannot be serialized: the serializer must return a string or Uint8Array',
  )
}

/**
 * Calls the deserializer. If it throws, throws ERR_SERIALIZATION with the original error as the
 * cause.
 */
export function deserialized<T>(
  deserializer: Deserializer<T>,
  bytes: Uint8Array,
  context: SerdeContext,
): T {
  try {
    return deserializer.deserialize(bytes, context)
  } catch (error) {
    const cause = withoutText(error)
    throw serializationError(context, `cannot be deserialized: ${messageOf(cause)}`, cause)
  }
}

function serializationError(
  { topic, field }: SerdeContext,
  problem: string,
  cause?: unknown,
): KafkaError {
  const message = `the ${field} of a record in topic ${topic} ${problem}`
  return new KafkaError('ERR_SERIALIZATION', message, { topic, cause })
}
