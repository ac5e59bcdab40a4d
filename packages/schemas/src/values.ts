// What the codecs share: users' objects, whose keys are data, and errors that name the field.

import { InvalidData } from './format.ts'
import { isObject, type JsonObject } from './json-text.ts'
import { limits } from './limits.ts'

/** Reads a field, from a class's getter too, but nothing that every object inherits. */
export function fieldOf(object: JsonObject, name: string): unknown {
  return name in Object.prototype && !Object.hasOwn(object, name) ? undefined : object[name]
}

export function setField(object: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') object[name] = value
  else {
    const data = { value, enumerable: true, writable: true, configurable: true }
    Object.defineProperty(object, name, data)
  }
}

/** What a decoder makes of a map. Only a `Map` keeps the order of keys such as "7". */
export type MapForm = 'object' | 'Map'

type Entries = Record<string, unknown> | Map<string, unknown>

export function emptyMap(form: MapForm): Entries {
  return form === 'Map' ? new Map() : {}
}

export function setEntry(map: Entries, key: string, value: unknown): void {
  if (map instanceof Map) map.set(key, value)
  else setField(map, key, value)
}

/** Unlike `instanceof`, this works for values from another realm, as under Jest. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1)
}

export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && tagOf(value) === 'Uint8Array'
}

export function isDate(value: unknown): value is Date {
  return typeof value === 'object' && tagOf(value) === 'Date'
}

/** Whether the value is a plain object or an instance of a user's class. */
export function hasFields(value: unknown): value is JsonObject {
  return isObject(value) && tagOf(value) === 'Object'
}

/** The entries of an object or a `Map`. */
export function entriesOf(value: unknown): [unknown, unknown][] | undefined {
  if (hasFields(value)) return Object.entries(value).filter(([, each]) => each !== undefined)
  return tagOf(value) === 'Map' ? [...(value as Map<unknown, unknown>)] : undefined
}

/** A part of a record as an error message shows it, without its content. */
export function kindOf(value: unknown): string {
  if (typeof value === 'string') {
    return value.isWellFormed() ? 'a string' : 'a string with half of a surrogate pair'
  }
  if (typeof value === 'number' && Number.isFinite(value)) {
    return Number.isInteger(value) ? 'an integer' : 'a fraction'
  }
  if (isDate(value) && Number.isNaN(value.getTime())) return 'an invalid Date'
  return /bigint|boolean|symbol/.test(typeof value) ? `a ${typeof value}` : shown(value)
}

/** A part of a schema as an error message shows it. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(shortened(value))
  if (Array.isArray(value)) return 'an array'
  if (isBytes(value)) return `${value.length} bytes`
  if (hasFields(value) || tagOf(value) === 'Map') return 'an object'
  const isPlain = value === null || (typeof value !== 'object' && typeof value !== 'function')
  return isPlain ? String(value) : `a ${tagOf(value)}`
}

export function shortened(text: string, length = 60): string {
  return text.length > length ? `${text.slice(0, length)}…` : text
}

/** Where a codec is in a value. */
export class Position {
  readonly #verb: string
  readonly #path: (string | number)[] = []

  constructor(verb: 'encode' | 'decode') {
    this.#verb = verb
  }

  enter(step: string | number): void {
    if (this.#path.push(step) <= limits.valueDepth) return
    this.#path.length = 3
    throw this.error(`it is nested more than ${limits.valueDepth} levels deep`)
  }

  leave(): void {
    this.#path.pop()
  }

  within<T>(step: string | number, run: () => T): T {
    this.enter(step)
    const result = run()
    this.leave()
    return result
  }

  error(problem: string): InvalidData {
    const steps = this.#path.map(step =>
      typeof step === 'number' ? `[${step}]` : `.${shortened(step)}`,
    )
    const where = steps.length === 0 ? 'the value' : `field ${steps.join('').replace(/^\./, '')}`
    return new InvalidData(`Cannot ${this.#verb} ${where}: ${problem}.`)
  }

  expected(what: string, value: unknown): InvalidData {
    return this.error(
      value === undefined
        ? `it is missing; expected ${what}`
        : `expected ${what}, got ${kindOf(value)}`,
    )
  }
}
