// The stored form of a definition's values. It is ordinary JSON, in which a Date is its ISO string
// and a Set an array. One more member lists the places of such values, and only if there are any.

import { Buffer } from 'node:buffer'
import { KafkaError } from '../errors.ts'
import { maxPayloadBytes } from '../queue/common/limits.ts'
import { parseText } from '../serde/json-syntax.ts'

/** Holds `[type, ...path]` for each value to restore, inner ones first. */
export const typesKey = 'klamm.types'
/** Holds the value, if that needs `typesKey` and is not an object. */
export const valueKey = 'klamm.value'

type Path = (string | number)[]
type Members = Record<string | number, unknown>

/** The instances that are stored as plain data. One without methods loses nothing by that. */
type Instances = 'all' | 'withoutMethods'

const restorers = new Map<unknown, (json: never) => unknown>(
  Object.entries({
    undefined: () => undefined,
    number: Number,
    bigint: BigInt,
    Date: (text: string) => new Date(text),
    URL: (text: string) => new URL(text),
    Set: (items: unknown[]) => new Set(items),
    Map: (entries: [unknown, unknown][]) => new Map(entries),
    Buffer: (text: string) => Buffer.from(text, 'base64'),
    Uint8Array: (text: string) => new Uint8Array(Buffer.from(text, 'base64')),
  }),
)

/** Also for an object of another realm, as under jest. */
export function isPlain(value: unknown): value is Members {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return (
    prototype === Object.prototype ||
    prototype === null ||
    Object.getPrototypeOf(prototype) === null
  )
}

export function hasTypes(value: unknown): value is Members {
  return isPlain(value) && Object.hasOwn(value, typesKey)
}

/** The stored form as JSON, which is empty for undefined. Throws like `toStored`. */
export function storedText(value: unknown): string {
  const isStored = roomAfter(value, maxPayloadBytes, 0) >= 0 && reservedIn(value) === undefined
  return JSON.stringify(isStored ? value : toStored(value)) ?? ''
}

/** Deeper values take the way that finds cycles. */
const maxQuickDepth = 32

/** Counts the parts of a value down from `room`. Negative unless it is its own stored form. */
function roomAfter(value: unknown, room: number, depth: number): number {
  if (isJsonPrimitive(value)) return room - 1
  if (typeof value !== 'object' || depth === maxQuickDepth) return -1
  if ((value as Partial<Date>).toJSON !== undefined) return -1
  let left = room - 1
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++) left = roomAfter(value[i], left, depth + 1)
    return left
  }
  if (!isPlain(value)) return -1
  for (const key in value) {
    const member = value[key]
    if (isJsonPrimitive(member)) left -= 1
    else if (member !== undefined) left = roomAfter(member, left, depth + 1)
    if (left < 0) break
  }
  return left
}

function isJsonPrimitive(value: unknown): boolean {
  return (
    typeof value === 'string' ||
    typeof value === 'boolean' ||
    value === null ||
    Number.isFinite(value)
  )
}

function reservedIn(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  return typesKey in value ? typesKey : valueKey in value ? valueKey : undefined
}

/** The stored form of a `storedText`. */
export function parseStored(text: string): unknown {
  return text === '' ? undefined : parseText(text)
}

/** A new copy of the value of a `storedText`. */
export function fromText(text: string): unknown {
  const stored = parseStored(text)
  return hasTypes(stored) ? restoredInPlace(stored) : stored
}

/**
 * Returns a copy that JSON does not change. Throws a TypeError that names the field, and
 * MESSAGE_TOO_LARGE as soon as the value has too many parts for a payload.
 */
export function toStored(value: unknown, keepsUndefined = false, instances?: Instances): unknown {
  if (value === undefined) return undefined
  const writer = new Writer()
  writer.keepsUndefined = keepsUndefined
  writer.instances = instances
  const json = writer.write(value)
  const reserved = reservedIn(json)
  if (reserved !== undefined) throw new TypeError(`${reserved}: this name is reserved`)
  if (writer.types.length === 0) return json
  const stored: Members = isPlain(json) ? json : { [valueKey]: json }
  stored[typesKey] = writer.types
  return stored
}

/** Leaves a value that has been restored before unchanged. */
export function fromStored(stored: unknown): unknown {
  return hasTypes(stored) ? fromText(JSON.stringify(stored)) : stored
}

function restoredInPlace({ [typesKey]: types, ...members }: Members): unknown {
  const root = { value: Object.hasOwn(members, valueKey) ? members[valueKey] : members }
  for (const [type, ...path] of types as Path[]) {
    const restore = restorers.get(type)
    if (restore === undefined) throw new TypeError(`${path.join('.')}: unknown type ${type}`)
    let [parent, key]: [unknown, string | number] = [root, 'value']
    for (const next of path) [parent, key] = [memberOf(parent, key), next]
    const json = memberOf(parent, key)
    // An operator may have edited the data.
    if (json === undefined || (json === null) !== (type === 'undefined')) continue
    try {
      Object.defineProperty(parent, key, { value: restore(json as never) })
    } catch {
      // The original error quotes the value.
      throw new TypeError(`${path.join('.') || 'the value'} is not a valid ${type}`)
    }
  }
  return root.value
}

/** Unlike an assignment, it never changes a prototype. */
export function setMember(parent: object, key: string | number, value: unknown): void {
  if (key !== '__proto__') (parent as Members)[key] = value
  else
    Object.defineProperty(parent, key, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    })
}

export function memberOf(parent: unknown, key: string | number): unknown {
  const isOwn = typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key)
  return isOwn ? (parent as Members)[key] : undefined
}

function hasMethods(value: object): boolean {
  for (let each = value; !isPlain(each); each = Object.getPrototypeOf(each))
    if (Reflect.ownKeys(Object.getPrototypeOf(each)).some(key => key !== 'constructor')) return true
  return Object.values(value).some(member => typeof member === 'function')
}

class Writer {
  keepsUndefined = false
  instances: Instances | undefined
  #instanceDepth = 0
  readonly types: Path[] = []
  readonly #path: Path = []
  readonly #parents = new Set<object>()
  /** The JSON has at least this many bytes. */
  #minBytes = 0

  write(value: unknown): unknown {
    this.#count(1)
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
    if (value === undefined) return this.#typed('undefined', null)
    if (typeof value === 'number' || typeof value === 'bigint') {
      return Number.isFinite(value) ? value : this.#typed(typeof value, `${value}`)
    }
    if (this.#isOmitted(value)) return null
    if (typeof value !== 'object') throw this.#refusal(`a ${typeof value}`)
    if (this.#parents.has(value)) throw this.#refusal('a circular reference')
    this.#parents.add(value)
    const json = this.#object(value)
    this.#parents.delete(value)
    return json
  }

  #object(value: object): unknown {
    if (Array.isArray(value)) return this.#items(value)
    if (isPlain(value)) {
      const json: Members = {}
      for (const key of Object.keys(value)) {
        const member = value[key]
        if (this.#isOmitted(member)) continue
        if (member !== undefined || this.keepsUndefined)
          setMember(json, key, this.#member(key, member))
      }
      return json
    }
    const type =
      value instanceof Date
        ? 'Date'
        : Object.prototype.toString.call(value).slice('[object '.length, -1)
    if (type === 'Set' || type === 'Map')
      return this.#typed(type, this.#items(value as Set<unknown>))
    if (type === 'Uint8Array') {
      const text = Buffer.from(value as Uint8Array).toString('base64')
      return this.#typed(Buffer.isBuffer(value) ? 'Buffer' : type, text)
    }
    if (type !== 'Date' && type !== 'URL') return this.#instance(value, type)
    const text: string | null = (value as Date | URL).toJSON()
    if (text === null) throw this.#refusal('an invalid Date')
    return this.#typed(type, text)
  }

  #instance(value: { toJSON?: unknown }, type: string): unknown {
    const { toJSON } = value
    const hasJson = typeof toJSON === 'function'
    // Without fields, all that its methods work on is private, and would be lost.
    const isReadable = hasJson || (type === 'Object' && Object.keys(value).length > 0)
    const isData = this.instances !== undefined && type === 'Object' && !hasMethods(value)
    if (!isData && !(this.instances === 'all' && isReadable))
      throw this.#refusal(`an instance of ${value.constructor?.name || 'a class'}`)
    const form: unknown = hasJson ? toJSON.call(value) : value
    this.#instanceDepth += 1
    const json = this.write(form === value ? { ...value } : form)
    this.#instanceDepth -= 1
    return json
  }

  /** Libraries keep functions in their instances, such as the parsers in a result of pg. */
  #isOmitted(value: unknown): boolean {
    return this.#instanceDepth > 0 && (typeof value === 'function' || typeof value === 'symbol')
  }

  #items(items: Iterable<unknown>): unknown[] {
    const json: unknown[] = []
    for (const item of items) json.push(this.#member(json.length, item))
    return json
  }

  #member(key: string | number, value: unknown): unknown {
    this.#path.push(key)
    const json = this.write(value)
    this.#path.pop()
    return json
  }

  #typed(type: string, json: unknown): unknown {
    // Each entry repeats its path, so the list can be far larger than the value.
    for (const key of this.#path) this.#count(typeof key === 'string' ? key.length + 3 : 2)
    this.types.push([type, ...this.#path])
    return json
  }

  #count(bytes: number): void {
    this.#minBytes += bytes
    if (this.#minBytes <= maxPayloadBytes) return
    const size = `the stored form of the value exceeds the limit of ${maxPayloadBytes} bytes`
    throw new KafkaError('MESSAGE_TOO_LARGE', `${size}; store it elsewhere and pass a reference`)
  }

  #refusal(what: string): TypeError {
    const field = this.#path.length === 0 ? '' : `${this.#path.join('.')}: `
    const advice = 'use JSON values, Date, Set, Map, BigInt, URL or Uint8Array'
    return new TypeError(`${field}${what} cannot be stored; ${advice}`)
  }
}
