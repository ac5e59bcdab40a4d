// Refuses a rule for a name with a pasted space. Such a rule is listed like a valid one, but it
// denies or limits nobody.

import { invalid, type KafkaError } from '../errors.ts'

/** Spaces at either end, and invisible characters anywhere. */
const stray = /^\s|\s$|[\p{Cc}\u200b\u2060\ufeff]/u

/** `parts` are checked in place of a `name` that has several. */
export function strayIn(
  field: string,
  name: unknown,
  parts: readonly unknown[] = [name],
): KafkaError | undefined {
  if (!parts.some(part => typeof part === 'string' && stray.test(part))) return undefined
  const shown = JSON.stringify(name).replace(/[^ -~\p{L}]/gu, each => encodeURIComponent(each))
  return invalid(`${field} must have no stray spaces or invisible characters, got ${shown}`)
}
