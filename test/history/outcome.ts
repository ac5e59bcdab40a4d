// Classifies an error from any of the clients: did the operation certainly fail, or is its outcome
// unknown?

import { KafkaError } from '@klamm/client'
import type { NotOk } from './event.ts'

export type Failure = Pick<NotOk, 'event' | 'error'>

/**
 * Errors that prove that the operation had no effect: the client sent nothing, or no broker ever
 * accepts any record of such a request. Other errors describe only the last attempt. Clients retry
 * automatically, so an earlier attempt may have been stored even though the last one was rejected
 * for its sequence number, epoch or leader.
 */
const certain: ReadonlySet<string> = new Set([
  'CLUSTER_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'INVALID_TOPIC_EXCEPTION',
  'TOPIC_AUTHORIZATION_FAILED',
  // Errors of @klamm/client.
  'ERR_BUFFER_FULL',
  'ERR_INVALID_ARGUMENT',
  'ERR_SERIALIZATION',
  // Errors of @platformatic/kafka.
  'PLT_KFK_USER',
])

export function outcomeOf(error: unknown): Failure {
  const names = namesOf(error)
  const isCertain = names.length > 0 && names.every(name => certain.has(name))
  return { event: isCertain ? 'fail' : 'info', error: names.join(', ') || String(error) }
}

/** Prefers Kafka's error name, which is `type` in KafkaJS and `apiId` in @platformatic/kafka. */
function namesOf(error: unknown): string[] {
  if (!(error instanceof Error)) return []
  if (KafkaError.is(error)) return [error.code]
  const { errors, cause, apiId, type, code } = error as Error & Record<string, unknown>
  if (Array.isArray(errors) && errors.length > 0) return errors.flatMap(namesOf)
  for (const name of [apiId, type]) if (typeof name === 'string') return [name]
  const causes = namesOf(cause)
  if (causes.length > 0) return causes
  return [typeof code === 'string' ? code : error.name]
}
