// Describes whatever a job handler throws: as an Error for listeners, as plain data that can leave
// a thread, and as the texts of a dead letter. Nothing here throws, whatever getters, proxies or
// cycles the value has, and every result has a bounded size. Job threads import this file, so it
// imports almost nothing from the client.

import { inspect, types } from 'node:util'
import { unrecoverableKey } from '../../error-marks.ts'
import type { ErrorList } from '../types/replay-types.ts'

/** An error as plain data. A cause or inner error that is not an Error becomes a string. */
export interface ErrorFields {
  readonly name: string
  readonly message: string
  /** The `at` lines of the stack trace. */
  readonly frames: readonly string[]
  /**
   * Own properties with simple values, such as `code`. Objects are left out: they can hold secrets.
   */
  readonly properties: Readonly<Record<string, string | number | boolean | null>>
  /** Only from `fieldsWithObjects`: the copies of its other properties, each after its key. */
  readonly objects?: readonly (readonly [key: string, ...copy: unknown[]])[] | undefined
  readonly cause: ErrorFields | string | undefined
  /** The inner errors of an AggregateError. */
  readonly errors: readonly (ErrorFields | string)[] | undefined
  /** The names of its classes below `Error`. */
  readonly classes?: readonly string[] | undefined
  /** The keys of its classes in the option `errors`, its own class first. */
  readonly keys?: readonly string[] | undefined
  /** See `markOversize`. */
  readonly isOversize?: true | undefined
  /** See `markUnrecoverable`. */
  readonly isUnrecoverable?: true | undefined
}

/** Lengths are in characters. `errors` counts an error with all its causes and inner errors. */
const limits = { errors: 10, message: 16_384, frames: 20, line: 300, properties: 12, value: 2_000 }

/** The length of `stackText`, which the errors share. Brokers keep 8 KiB. */
const maxStackLength = 8_000

const describedKeys = new Set(['name', 'message', 'stack', 'cause', 'errors'])

const oversize = new WeakSet<Error>()
/** For the errors from a thread, whose classes only that thread has. */
const keysOfCopies = new WeakMap<Error, readonly string[]>()
const objectsOfCopies = new WeakMap<Error, ErrorFields['objects']>()
const classesOfCopies = new WeakMap<Error, readonly string[]>()
const [maxKeys, maxClassNameLength, maxPrototypes] = [8, 100, 32]

/**
 * Call with what a member of `job` or of the context throws. If it has refused a value as too
 * large, another attempt would only repeat the handler's side effects. Returns its argument.
 */
export function markOversize(thrown: unknown): unknown {
  if (isError(thrown) && Reflect.get(thrown, 'code') === 'MESSAGE_TOO_LARGE') oversize.add(thrown)
  return thrown
}

/** Marks an `UnrecoverableError`, because a subclass may have another name. */
export function markUnrecoverable(error: Error): void {
  Object.defineProperty(error, unrecoverableKey, { value: true })
}

/**
 * Whether no retry can help. Compares the error's name instead of its class, because the error may
 * come from a thread or from another copy of this package.
 */
export function isUnrecoverable(fields: ErrorFields): boolean {
  const isOversize = (each: ErrorFields['cause']): boolean =>
    typeof each === 'object' && (each.isOversize ?? isOversize(each.cause))
  return fields.name === 'UnrecoverableError' || fields.isUnrecoverable || isOversize(fields)
}

/** A job handler may throw any value, but event listeners always receive an Error. */
export function asError(thrown: unknown): Error {
  if (isError(thrown)) return thrown
  const error = new Error(summaryOf(thrown), { cause: thrown })
  // The frames would be those of this function.
  error.stack = `Error: ${error.message}`
  return error
}

type ObjectsOf = (error: Error) => ErrorFields['objects']

export function errorFields(thrown: unknown, list?: ErrorList, objectsOf?: ObjectsOf): ErrorFields {
  const seen = new Set<unknown>()
  const inner = (value: unknown): ErrorFields | string => {
    if (!isError(value))
      return typeof value === 'string' ? clipped(value, limits.value) : inspected(value)
    return seen.has(value) || seen.size >= limits.errors
      ? clipped(headOf(value), limits.line)
      : fieldsOf(value)
  }
  const fieldsOf = (error: Error): ErrorFields => {
    seen.add(error)
    const cause = attempt(() => error.cause)
    const errors = attempt(() => {
      const { errors } = error as AggregateError
      return Array.isArray(errors) ? errors.slice(0, limits.errors) : undefined
    })
    return {
      name: textAt(error, 'name', limits.line),
      message: textAt(error, 'message', limits.message),
      frames: framesOf(error),
      properties: attempt(() => propertiesOf(error)) ?? {},
      ...(objectsOf && { objects: objectsOfCopies.get(error) ?? attempt(() => objectsOf(error)) }),
      cause: cause === undefined ? undefined : inner(cause),
      errors: errors?.map(inner),
      classes: classesOfCopies.get(error) ?? attempt(() => classNamesOf(error)),
      keys: keysOfCopies.get(error) ?? (list && attempt(() => listedKeysOf(error, list))),
      isOversize: oversize.has(error) || undefined,
      isUnrecoverable: attempt(() => unrecoverableKey in error) || undefined,
    }
  }
  return fieldsOf(asError(thrown))
}

export function errorWith({
  name,
  message,
  frames,
  properties,
  objects,
  cause,
  errors,
  classes,
  keys,
  isOversize,
  isUnrecoverable,
}: ErrorFields): Error {
  const inner = (each: ErrorFields | string) => (typeof each === 'string' ? each : errorWith(each))
  const options = cause === undefined ? {} : { cause: inner(cause) }
  // Other classes have `errors` too, such as KafkaError.
  const isAggregate = errors && classes?.includes('AggregateError') !== false
  const error = isAggregate ? new AggregateError([], message, options) : new Error(message, options)
  if (errors) {
    const value = errors.map(inner)
    Object.defineProperty(error, 'errors', { value, writable: true, configurable: true })
  }
  const stack = [`${name}: ${message}`, ...frames].join('\n')
  if (classes !== undefined) classesOfCopies.set(error, classes)
  if (keys !== undefined) keysOfCopies.set(error, keys)
  if (objects !== undefined) objectsOfCopies.set(error, objects)
  if (isUnrecoverable) markUnrecoverable(error)
  if (isOversize) oversize.add(error)
  return Object.assign(error, properties, { name, stack })
}

/** The error, its causes and its inner errors. */
export function partsOf(thrown: unknown): Set<unknown> {
  const parts = new Set([thrown])
  for (const part of parts) {
    if (!isError(part) || parts.size > 1_000) continue
    if (part.cause !== undefined) parts.add(part.cause)
    if (part instanceof AggregateError) for (const each of part.errors) parts.add(each)
  }
  return parts
}

/** The `error` of a dead letter. */
export function errorText({ name, message }: ErrorFields): string {
  return name === 'Error' || name === 'KafkaError' ? message : `${name}: ${message}`
}

/** The `stack` of a dead letter. A long message or trace does not push out the causes. */
export function stackText(fields: ErrorFields, maxLength: number = maxStackLength): string {
  const parts: [head: string, rest: string][] = []
  const add = (each: ErrorFields | string, label: string, indent: string): void => {
    if (typeof each === 'string') {
      parts.push([`${indent}${label}${each}`, ''])
      return
    }
    const properties = Object.entries(each.properties).map(([key, value]) => `    ${key}: ${value}`)
    const rest = [...properties, ...each.frames].map(line => `\n${indent}${line}`).join('')
    parts.push([`${indent}${label}${each.name}: ${each.message}`, rest])
    each.errors?.forEach((error, i) => void add(error, `errors[${i}]: `, `${indent}  `))
    if (each.cause !== undefined && each.cause !== each.message)
      add(each.cause, 'Caused by: ', indent)
  }
  add(fields, '', '')
  const length = Math.floor(maxLength / parts.length) - 1
  const shown = ([head, rest]: [string, string]): string =>
    clipped(clipped(head, Math.max(length >> 1, length - rest.length)) + rest, length)
  return parts.map(shown).join('\n')
}

/** See `ErrorFields.keys`. Undefined if none of its classes is listed. */
export function listedKeysOf(error: object, list: ErrorList): string[] | undefined {
  const keys = prototypesOf(error).flatMap(prototype =>
    Object.keys(list).filter(key => list[key]?.prototype === prototype),
  )
  return keys.length === 0 ? undefined : keys.slice(0, maxKeys)
}

/** The nearest first, and without the `Object.prototype` of any realm. */
export function prototypesOf(value: object): object[] {
  const all: object[] = []
  let next: object | null = Object.getPrototypeOf(value)
  for (; next !== null && all.length < maxPrototypes; next = Object.getPrototypeOf(next))
    all.push(next)
  return all.slice(0, -1)
}

export function isError(value: unknown): value is Error {
  return attempt(() => value instanceof Error || types.isNativeError(value)) === true
}

function summaryOf(value: unknown): string {
  if (typeof value === 'string') return value
  const json = typeof value === 'object' ? attempt(() => JSON.stringify(value)) : undefined
  return (json === undefined || json === '{}' ? inspected(value) : json).slice(0, 200)
}

function headOf(error: Error): string {
  return `${textAt(error, 'name', limits.line)}: ${textAt(error, 'message', limits.line)}`
}

function textAt(error: Error, key: 'name' | 'message', maxLength: number): string {
  return clipped(attempt(() => summaryOf(error[key])) ?? `(unreadable ${key})`, maxLength)
}

function framesOf(error: Error): string[] {
  const tail = attempt(() => error.stack?.slice(-limits.message).split('\n')) ?? []
  const frames = tail.filter(line => /^\s+at /.test(line))
  return frames.slice(0, limits.frames).map(line => clipped(line, limits.line))
}

function propertiesOf(error: Error): ErrorFields['properties'] {
  // `code` is inherited in some errors, such as DOMException.
  const keys = new Set(['code', ...Object.keys(error).filter(key => !describedKeys.has(key))])
  const entries = [...keys].slice(0, limits.properties).flatMap(key => {
    const value: unknown = attempt(() => Reflect.get(error, key))
    const name = clipped(key, limits.line)
    if (typeof value === 'string') return [[name, clipped(value, limits.line)]]
    return typeof value === 'number' || typeof value === 'boolean' ? [[name, value]] : []
  })
  return Object.fromEntries(entries)
}

function classNamesOf(error: Error): ErrorFields['classes'] {
  const all = prototypesOf(error).map(({ constructor: own }) => `${own?.name}`)
  const names = all.slice(0, Math.min(maxKeys, [...all, 'Error'].indexOf('Error')))
  return names.length === 0 ? undefined : names.map(name => name.slice(0, maxClassNameLength))
}

function inspected(value: unknown): string {
  const options = {
    depth: 1,
    maxArrayLength: 20,
    maxStringLength: limits.line,
    breakLength: Infinity,
  }
  return clipped(attempt(() => inspect(value, options)) ?? 'an object', limits.value)
}

export function clipped(text: string, maxLength: number): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`
}

export function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
