// The error with which a handler ends a job's retries, and helpers for the queue's own errors.

import { KafkaError } from '../errors.ts'

/** Thrown by a handler to move the job to the dead letters without further attempts. */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError'
}

/**
 * Compares the error's name instead of its class, because the error may come from a thread or from
 * another copy of this package.
 */
export function isUnrecoverable(error: unknown): boolean {
  return error instanceof Error && error.name === 'UnrecoverableError'
}

export function needsKlamm(feature: string): KafkaError {
  const message = `${feature} needs a Klamm cluster, but the brokers are Apache Kafka`
  return new KafkaError('ERR_UNSUPPORTED_VERSION', message)
}

export function closedError(queue: string): KafkaError {
  return new KafkaError('ERR_CLOSED', `queue ${queue} was closed`, { fatal: true })
}

export function hasCode(error: unknown, ...codes: KafkaError['code'][]): error is KafkaError {
  return KafkaError.is(error) && codes.includes(error.code)
}

export function isDenied(error: unknown): error is KafkaError {
  return KafkaError.is(error) && error.code.endsWith('_AUTHORIZATION_FAILED')
}

/** A handler may throw anything; listeners always receive an Error. */
export function asError(thrown: unknown): Error {
  if (thrown instanceof Error) return thrown
  return new Error(typeof thrown === 'string' ? thrown : shown(thrown), { cause: thrown })
}

/** The text of an error in a dead letter. */
export function errorText({ name, message }: Error): string {
  return name === 'Error' || name === 'KafkaError' ? `${message}` : `${name}: ${message}`
}

/** A value as it appears in an error message. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `'${value.length > 60 ? `${value.slice(0, 60)}…` : value}'`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null || value instanceof Date) return String(value)
  try {
    return JSON.stringify(value).slice(0, 200)
  } catch {
    return 'an object'
  }
}
