// What this process has declared for a queue. A definition counts from the start of the process.
// If the process changes it, as in a hot reload, it counts from then.

import type { ProcessInfo } from '@klamm/base/env'
import { maxRememberedQueues } from '../common/limits.ts'

export interface OwnDeclarations {
  /** By name: the value as JSON, and the age of the process from which it counts. */
  readonly values: Map<string, { readonly text: string; readonly ageMs: number }>
  /** Those that were logged, so that opening the queue for each request does not repeat them. */
  readonly warnings: Set<string>
  /** Set once the process starts a worker. `isOwner` is that of its `Declarer`. */
  worker?: { readonly isOwner: boolean } | undefined
}

/** On the process's object, where the copies of this module in other bundles find it. */
const key: unique symbol = Symbol.for('klamm.declarations')

export function ownDeclarations(
  process: ProcessInfo & { [key]?: Map<string, OwnDeclarations> },
  topicId: string,
): OwnDeclarations {
  process[key] ??= new Map()
  const all = process[key]
  const own = all.get(topicId) ?? { values: new Map(), warnings: new Set() }
  all.delete(topicId)
  all.set(topicId, own)
  if (all.size > maxRememberedQueues) all.delete(all.keys().next().value ?? '')
  return own
}

export function noteDeclaration(
  own: OwnDeclarations,
  name: string,
  value: unknown,
  ageMs: number,
): void {
  const [before, text] = [own.values.get(name), JSON.stringify(value)]
  if (before?.text !== text) own.values.set(name, { text, ageMs: before ? ageMs : 0 })
}

/** Undefined if the process has declared another value since. */
export function declaredAtAge(
  own: OwnDeclarations,
  name: string,
  value: unknown,
): number | undefined {
  const entry = own.values.get(name)
  return entry?.text === JSON.stringify(value) ? entry.ageMs : undefined
}
