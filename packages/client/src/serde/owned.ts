// Makes bytes and values the client's own, so that later changes by the program do not reach them.

import { Buffer } from 'node:buffer'
import { types } from 'node:util'
import type { Serializer } from './serde.ts'

/** Global, because a serde may come from another bundle than the producer. */
const newBytes = Symbol.for('klamm.newBytes')

/** Marks a `serialize` function that never reuses a buffer, so that its results need no copy. */
export function returningNewBytes<F extends object>(serialize: F): F {
  return Object.defineProperty(serialize, newBytes, { value: true })
}

export function returnsNewBytes(serializer: Serializer<never>): boolean {
  return newBytes in serializer.serialize
}

export const loneSurrogate = 'a string with half of a surrogate pair, which UTF-8 cannot represent'

/** Undefined if UTF-8 would change the text. */
export function utf8Of(text: string): Buffer | undefined {
  return text.isWellFormed() ? Buffer.from(text) : undefined
}

/** A deep copy. Instances of other classes are shared, because they may have private state. */
export function snapshot<T>(value: T): T {
  return copyOf(value, new Map()) as T
}

/** `copies` keeps a cycle, for the serializer to report. */
function copyOf(value: unknown, copies: Map<unknown, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (copies.has(value)) return copies.get(value)
  if (Buffer.isBuffer(value)) return Buffer.from(value)
  if (types.isUint8Array(value)) return value.slice()
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Date.prototype) return structuredClone(value)
  if (prototype === Set.prototype) return new Set(value as Set<unknown>)
  if (prototype === Map.prototype) {
    const map = new Map<unknown, unknown>()
    copies.set(value, map)
    for (const [key, each] of value as Map<unknown, unknown>) map.set(key, copyOf(each, copies))
    return map
  }
  if (!Array.isArray(value) && prototype !== Object.prototype) return value
  const copy: object = Array.isArray(value) ? [...value] : { ...value }
  copies.set(value, copy)
  for (const [key, each] of Object.entries(copy)) Reflect.set(copy, key, copyOf(each, copies))
  return copy
}
