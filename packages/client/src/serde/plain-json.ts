// Carries values that JSON lacks through a topic, without type tags: the reader's schema shows
// where one belongs, by rejecting its JSON form. A value that the schema accepts is never changed.

import { Buffer } from 'node:buffer'
import { types } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { isoTime, pathOf, type Validation } from './validation.ts'

/** Like `JSON.stringify`, with a bigint as a string, a Set as an array and a Map as its entries. */
export function plainJson(value: unknown): string {
  return JSON.stringify(value, (_key, member: unknown) => {
    if (typeof member === 'bigint') return `${member}`
    return types.isSet(member) || types.isMap(member) ? [...member] : member
  })
}

/** Whether `plainJson` may differ from `JSON.stringify`. The limit ends a cycle. */
export function needsPlainJson(value: unknown, depth = 0): boolean {
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint'
  if (types.isSet(value) || types.isMap(value) || depth > 100) return true
  if (ArrayBuffer.isView(value)) return false
  return Object.values(value).some(member => needsPlainJson(member, depth + 1))
}

/** Each round restores one level of nested Sets and Maps. */
const maxRounds = 8

/** Validates a value from `JSON.parse`, and restores the types that the schema requires. */
export function validatePlainJson(
  schema: StandardSchemaV1,
  parsed: unknown,
): Validation | Promise<Validation> {
  const first = schema['~standard'].validate(parsed)
  if ('then' in first || first.issues === undefined) return first
  let [value, issues, fewest] = [parsed, first.issues, first.issues]
  for (let round = 0; round < maxRounds; round++) {
    const next = restored(value, addIssues({ members: new Map() }, issues))
    if (next === value) break
    const result = schema['~standard'].validate(next)
    if ('then' in result || result.issues === undefined) return result
    value = next
    issues = result.issues
    if (issues.length < fewest.length) fewest = issues
  }
  return { issues: fewest }
}

/** The tree of the issues' paths. */
interface Rejected {
  /** Set if this place itself was rejected. Empty if the library does not name a type. */
  expected?: string
  readonly members: Map<string, Rejected>
}

/** zod and valibot have `expected`. zod has `errors`, one list for each case of a union. */
interface Issue extends StandardSchemaV1.Issue {
  readonly expected?: unknown
  /** zod reports the value under a Map's bigint or Date key with these two. */
  readonly key?: unknown
  readonly issues?: readonly Issue[]
  readonly errors?: readonly (readonly Issue[])[]
}

function addIssues(root: Rejected, issues: readonly Issue[]): Rejected {
  const isOfType = ({ expected }: Issue): boolean => /^(date|bigint|set|map)$/.test(`${expected}`)
  for (const issue of issues) {
    let place = root
    const ofEntry = 'key' in issue ? issue.issues : undefined
    for (const key of [...pathOf(issue), ...(ofEntry ? [String(issue.key)] : [])]) {
      const member = place.members.getOrInsertComputed(key, () => ({ members: new Map() }))
      place = member
    }
    const fitting =
      ofEntry ?? issue.errors?.find?.(each => Array.isArray(each) && each.every(isOfType))
    if (fitting !== undefined) addIssues(place, fitting)
    else place.expected ||= typeof issue.expected === 'string' ? issue.expected : ''
  }
  return root
}

/** Returns `value` itself if there is nothing to restore. */
function restored(value: unknown, place: Rejected | undefined): unknown {
  if (place === undefined) return value
  if (value instanceof Set) {
    // In a path, a Set's member has the key null or none.
    const inner = place.members.get('null') ?? place
    const items = changed([...value], item => restored(item, inner))
    return items ? new Set(items) : value
  }
  if (value instanceof Map) {
    const entries = changed([...value], entry => restoredEntry(entry, place))
    return entries ? new Map(entries) : value
  }
  const whole = place.expected === undefined ? value : converted(value, place.expected)
  if (whole !== value) return whole
  return withMembers(value, (member, key) => restored(member, place.members.get(key)))
}

/** A path does not show whether the key or the value was rejected. */
function restoredEntry(entry: [unknown, unknown], map: Rejected): [unknown, unknown] {
  const [key, value] = entry
  const place = map.members.get(String(key))
  const newKey = restored(key, place)
  // Only a string is the JSON form of these types.
  const isOfKey = typeof value !== 'string' && /bigint|date/i.test(place?.expected ?? '')
  const newValue = isOfKey && newKey !== key ? value : restored(value, place)
  if (newValue !== value) return [key, newValue]
  return newKey === key ? entry : [newKey, value]
}

function converted(value: unknown, expected: string): unknown {
  // Any instance would pass for an object whose members are all optional.
  if (/^(an )?object$/i.test(expected)) return value
  if (typeof value === 'string') {
    if (/bigint/i.test(expected) && /^-?\d{1,4096}$/.test(value)) return BigInt(value)
    return /^$|url/i.test(expected) && URL.canParse(value) ? new URL(value) : withDates(value)
  }
  if (typeof value === 'number') {
    return /bigint/i.test(expected) && Number.isSafeInteger(value) ? BigInt(value) : value
  }
  if (Array.isArray(value)) {
    if (/\bset\b/i.test(expected)) return new Set(value)
    const isEntry = (item: unknown): boolean => Array.isArray(item) && item.length === 2
    if (/\bmap\b/i.test(expected) && value.every(isEntry)) return new Map(value)
  }
  // A union may report a whole object.
  return bytesOf(value) ?? withDates(value)
}

function withDates(value: unknown): unknown {
  if (typeof value !== 'string') return withMembers(value, withDates)
  return isoTime.test(value) ? new Date(value) : value
}

/** Reads what `JSON.stringify` writes for a Buffer and for a Uint8Array. */
function bytesOf(value: unknown): Uint8Array | undefined {
  if (!isRecord(value)) return undefined
  const isByte = (item: unknown): item is number =>
    typeof item === 'number' && item === (item & 255)
  const { type, data } = value
  if (type === 'Buffer' && Array.isArray(data) && data.every(isByte)) return Buffer.from(data)
  const items = Object.keys(value).map((_, index) => value[index])
  return items.every(isByte) ? Uint8Array.from(items) : undefined
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]'
}

function withMembers(value: unknown, change: (member: unknown, key: string) => unknown): unknown {
  if (Array.isArray(value)) return changed(value, (item, i) => change(item, `${i}`)) ?? value
  if (!isRecord(value)) return value
  const entries = changed(Object.entries(value), (entry): [string, unknown] => {
    const member = change(entry[1], entry[0])
    return member === entry[1] ? entry : [entry[0], member]
  })
  return entries ? Object.fromEntries(entries) : value
}

/** Undefined if no item changes. */
function changed<T>(items: readonly T[], change: (item: T, index: number) => T): T[] | undefined {
  const result = items.map(change)
  return result.some((item, index) => item !== items[index]) ? result : undefined
}
