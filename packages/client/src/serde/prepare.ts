// Calls the optional asynchronous steps of serializers and deserializers. Each function returns
// undefined if there is nothing to wait for, and otherwise rejects only with ERR_SERIALIZATION,
// which is `retriable` unless the serde's error says otherwise.

import { messageOf } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { retrying } from '../network/retry.ts'
import { unlessAborted } from '../network/with-timeout.ts'
import type { Deserializer, SerdeContext, Serializer } from './serde.ts'

export type Preparing = Promise<unknown> | undefined

export interface Deserializers<K, V> {
  readonly key?: Deserializer<K> | undefined
  readonly value?: Deserializer<V> | undefined
}

export function needsPreparing({ key, value }: Deserializers<unknown, unknown>): boolean {
  return (key?.prepareDeserialize ?? value?.prepareDeserialize) !== undefined
}

export function prepareSerializer(serializer: Serializer<never>, context: SerdeContext): Preparing {
  return guarded(() => serializer.prepareSerialize?.(context), context, 'serialized')
}

export function prepareDeserializer(
  deserializer: Deserializer<unknown> | undefined,
  bytes: Uint8Array | null,
  context: SerdeContext,
): Preparing {
  if (bytes === null || deserializer?.prepareDeserialize === undefined) return undefined
  return guarded(() => deserializer.prepareDeserialize?.(bytes, context), context, 'deserialized')
}

export function prepareRecord(
  deserializers: Deserializers<unknown, unknown>,
  topic: string,
  key: Uint8Array | null,
  value: Uint8Array | null,
): Preparing {
  return allPrepared([
    prepareDeserializer(deserializers.key, key, { topic, field: 'key' }),
    prepareDeserializer(deserializers.value, value, { topic, field: 'value' }),
  ])
}

export function allPrepared(steps: readonly Preparing[]): Preparing {
  return steps.some(step => step !== undefined) ? Promise.all(steps) : undefined
}

export function isOutage(error: unknown): error is KafkaError {
  return KafkaError.is(error) && error.code === 'ERR_SERIALIZATION' && error.retriable
}

/** Whether the serde was refused what this record needs, which says nothing about other records. */
export function isForbidden({ cause }: KafkaError): boolean {
  return (cause as { readonly status?: unknown } | null | undefined)?.status === 403
}

export interface Patience {
  readonly signal: AbortSignal
  /** Called for each failure that will be retried. */
  readonly onRetry?: (error: KafkaError) => void
}

/**
 * Waits for `first`, and calls `again` after each retriable failure. Rejects with any other
 * failure, and with ERR_ABORTED as soon as the signal aborts.
 */
export async function untilPrepared(
  { env, options }: Pick<ClientCore, 'env' | 'options'>,
  first: Promise<unknown>,
  again: () => Preparing,
  patience: Patience,
): Promise<void> {
  const { signal } = patience
  const onRetry = (cause: unknown): void => {
    const error = cause as KafkaError
    env.log.warn(error.message, { topic: error.topic })
    patience.onRetry?.(error)
  }
  let started: Preparing = first
  // Nobody waits for `first` if the signal has aborted already.
  first.catch(() => {})
  await retrying(env, { retry: options.retry, signal, onRetry }, async () => {
    const attempt = started ?? again()
    started = undefined
    if (attempt !== undefined) await unlessAborted(attempt, signal)
  })
}

function guarded(
  step: () => PromiseLike<void> | undefined,
  { topic, field }: SerdeContext,
  verb: string,
): Preparing {
  let result: PromiseLike<void> | undefined
  try {
    result = step()
  } catch (cause) {
    result = Promise.reject(cause)
  }
  if (result === undefined) return undefined
  return Promise.resolve(result).catch((cause: unknown) => {
    const retriable = (cause as { readonly retriable?: unknown } | null)?.retriable !== false
    const problem = `cannot be ${verb}${retriable ? ' yet' : ''}: ${messageOf(cause)}`
    const message = `the ${field} of a record in topic ${topic} ${problem}`
    throw new KafkaError('ERR_SERIALIZATION', message, { topic, cause, retriable })
  })
}
