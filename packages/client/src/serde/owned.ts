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
export function snapshot<T>(value: T, copies = new Map<unknown, unknown>()): T {
  if (typeof value !== 'object' || value === null) return value
  if (copies.has(value)) return copies.get(value) as T
  if (Buffer.isBuffer(value)) return Buffer.from(value) as T
  if (types.isUint8Array(value)) return value.slice() as T
  const prototype: unknown = Object.getPrototypeOf(value)
  const register = <C>(copy: C): C => {
    copies.set(value, copy)
    return copy
  }
  if (prototype === Date.prototype) return new Date(value as unknown as Date) as T
  if (prototype === Map.prototype) {
    const map = register(new Map())
    for (const [key, each] of value as unknown as Map<unknown, unknown>) {
      map.set(key, snapshot(each, copies))
    }
    return map as T
  }
  if (prototype === Set.prototype) return new Set(value as unknown as Set<unknown>) as T
  if (!Array.isArray(value) && prototype !== Object.prototype) return value
  const copy = register(Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>
  for (const key of Object.keys(copy)) copy[key] = snapshot(copy[key], copies)
  return copy as T
}
