// Converts metadata record fields to and from plain values (those that msgpack and JSON can
// represent), with validation in both directions.

import { assert } from '@klamm/base'

/** A value that round-trips through msgpack and JSON unchanged. */
export type Plain = null | boolean | number | string | readonly Plain[]

const invariant = 'metadata records must match their schema'

/**
 * The codec of one field. For an invalid value it throws an InvariantError whose message includes
 * `where`, the field's name.
 */
export interface PlainCodec<T> {
  write(value: unknown, where: string): Plain
  read(plain: unknown, where: string): T
}

/** The codec of a value that msgpack and JSON can represent as is, so it is only validated. */
function scalar<T extends Plain>(
  name: string,
  isOne: (value: unknown) => value is T,
): PlainCodec<T> {
  const check = (value: unknown, where: string): T => {
    assert(isOne(value), invariant, () => `${where} must be of type ${name}, got ${String(value)}`)
    return value
  }
  return { write: check, read: check }
}

/** A safe integer. */
export const integer = scalar('integer', (value): value is number => Number.isSafeInteger(value))

/** A finite number, since JSON has no NaN or Infinity. */
export const real = scalar('number', (value): value is number => Number.isFinite(value))

export const text = scalar('string', (value): value is string => typeof value === 'string')

export const flag = scalar('boolean', (value): value is boolean => typeof value === 'boolean')

/**
 * A string enum. A value is encoded as its index in `values`, so never reorder that list; only
 * append to it.
 */
export function oneOf<T extends string>(values: readonly T[]): PlainCodec<T> {
  const texts: readonly string[] = values
  return {
    write(value, where) {
      const index = typeof value === 'string' ? texts.indexOf(value) : -1
      assert(index >= 0, invariant, () => `${where} must be one of ${values}, got ${String(value)}`)
      return index
    },
    read(plain, where) {
      const value = typeof plain === 'number' ? values[plain] : undefined
      assert(
        value !== undefined,
        invariant,
        () => `${where} must be one of ${values}, got ${plain}`,
      )
      return value
    },
  }
}

/** Encodes undefined as null. */
export function optional<T>(codec: PlainCodec<T>): PlainCodec<T | undefined> {
  return {
    write: (value, where) => (value === undefined ? null : codec.write(value, where)),
    read: (plain, where) => (plain === null ? undefined : codec.read(plain, where)),
  }
}

export function listOf<T>(codec: PlainCodec<T>): PlainCodec<readonly T[]> {
  const check = (value: unknown, where: string): readonly unknown[] => {
    assert(Array.isArray(value), invariant, () => `${where} must be a list`)
    return value
  }
  return {
    write: (value, where) => check(value, where).map(element => codec.write(element, where)),
    read: (plain, where) => check(plain, where).map(element => codec.read(element, where)),
  }
}

/** An object with fixed fields, encoded as the list of their values. */
export function rowOf<T extends object>(
  fields: {
    readonly [F in keyof T]: PlainCodec<T[F]>
  },
): PlainCodec<T> {
  const codecs: readonly [string, PlainCodec<unknown>][] = Object.entries(fields)
  return {
    write(value, where) {
      const values = new Map<string, unknown>(Object.entries(value ?? {}))
      return codecs.map(([name, codec]) => codec.write(values.get(name), `${where}.${name}`))
    },
    read(plain, where) {
      assert(Array.isArray(plain), invariant, () => `${where} must be a list`)
      assert(
        plain.length === codecs.length,
        invariant,
        () => `${where} has the wrong number of fields`,
      )
      const entries = codecs.map(([name, codec], index): readonly [string, unknown] => [
        name,
        codec.read(plain[index], `${where}.${name}`),
      ])
      // The cast is safe: every field was checked by its codec, and the codecs are typed by `T`.
      return Object.fromEntries(entries) as T
    },
  }
}
