// Argument checks for JavaScript callers, throwing KafkaJS's error classes.

import { KafkaJSNonRetriableError } from '../errors.ts'

export function requireArray(name: string, value: unknown): void {
  if (Array.isArray(value)) return
  throw new KafkaJSNonRetriableError(`${name} must be an array, got ${String(value)}`)
}
