// Finds the parts of a value that `JSON.stringify` would drop or empty.

import { types } from 'node:util'

interface Loss {
  readonly path: (string | number)[]
  readonly what: string
}

/** Throws a TypeError that names the field. The value must have no cycle. */
export function refuseLosses(value: unknown): void {
  const loss = lossIn(value)
  if (loss === undefined) return
  const field = loss.path.length === 0 ? '' : `${loss.path.join('.')}: `
  const advice = 'convert it first. json(schema) and defineQueue can also carry a Set, Map or bytes'
  throw new TypeError(`${field}${loss.what} cannot be represented as JSON; ${advice}`)
}

/**
 * What `toJSON` returns is a value's own choice, so a Date is no loss. Nor are the methods of an
 * instance, or a property that is undefined. The value must have no cycle.
 */
export function lossIn(value: unknown): Loss | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
    case 'bigint':
      return undefined
    case 'number':
      return Number.isFinite(value) ? undefined : { path: [], what: 'NaN or Infinity' }
    case 'object':
      return value === null ? undefined : lossInObject(value)
    default:
      return { path: [], what: value === undefined ? 'undefined' : `a ${typeof value}` }
  }
}

function lossInObject(value: object): Loss | undefined {
  const isArray = Array.isArray(value)
  const isPlain = isArray || Object.getPrototypeOf(value) === Object.prototype
  const what = isPlain ? undefined : lostInstance(value)
  if (what !== undefined) return { path: [], what }
  if (hasJsonForm(value)) return undefined
  if (isArray) {
    for (let i = 0; i < value.length; i++) {
      const loss = lossIn(value[i])
      if (loss !== undefined) return inside(i, loss)
    }
    return undefined
  }
  for (const key in value) {
    const member = (value as Record<string, unknown>)[key]
    if (member === undefined || (typeof member === 'function' && !isPlain)) continue
    const loss = lossIn(member)
    if (loss !== undefined && Object.hasOwn(value, key)) return inside(key, loss)
  }
  return undefined
}

export function hasJsonForm(value: object): boolean {
  return typeof (value as Partial<Date>).toJSON === 'function'
}

function lostInstance(value: object): string | undefined {
  if (ArrayBuffer.isView(value)) return 'binary data'
  if (types.isDate(value)) return Number.isNaN(value.getTime()) ? 'an invalid Date' : undefined
  if (hasJsonForm(value)) return undefined
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (tag === 'Object') return isOpaque(value) ? 'an instance without public fields' : undefined
  const isLost = /^(?:Error|Map|Set)$/.test(tag) || !Object.keys(value).length
  return isLost ? `an instance of ${tag}` : undefined
}

/**
 * Whether it is an instance that has at most private fields and getters. Does not compare with
 * `Object`, of which each realm has its own.
 */
export function isOpaque(value: object): boolean {
  const isInstance = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) !== null
  return isInstance && !Array.isArray(value) && Object.keys(value).length === 0
}

function inside(key: string | number, loss: Loss): Loss {
  loss.path.unshift(key)
  return loss
}
