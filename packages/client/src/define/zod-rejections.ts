// Zod's Standard Schema first tries to validate synchronously, and drops the promise of an
// asynchronous refinement or transform. If that rejects, the process ends (colinhacks/zod#6610).
// `safeParseAsync` is no way out: it would make every schema asynchronous, which `enqueue` and
// `state` cannot be, and it drops the promise of a second refinement too.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { Validation } from '../serde/validation.ts'
import { isPlain } from './stored-values.ts'

interface Payload {
  readonly value: unknown
  readonly issues: readonly unknown[]
}

/** A schema or a check. Zod 4 has `_zod`, and Zod 3 only `_def`. */
interface ZodPart {
  readonly _def?: object
  readonly _zod?: {
    readonly def: { readonly check?: string }
    readonly innerType?: unknown
    run?(payload: Payload, context: object): Payload | Promise<Payload>
  }
  safeParseAsync?(
    value: unknown,
  ): Promise<{ data?: unknown; error?: StandardSchemaV1.FailureResult }>
}

/** A lazy schema may create new ones without end. */
const maxParts = 20_000
/** The functions that `guard` has made, and the definitions of Zod 3 that have been visited. */
const guards = new WeakSet<object>()

/** Returns a schema with the same results, whose rejections only reach its caller. */
export function withoutStrayRejections(schema: StandardSchemaV1 & ZodPart): StandardSchemaV1 {
  if (schema['~standard'].vendor !== 'zod') return schema
  let hasTransform: boolean | undefined
  const validate = (value: unknown): Validation | Promise<Validation> => {
    // A recursive schema is complete only when it is first used.
    hasTransform ??= guardFunctions(schema)
    return (hasTransform && validateOnce(schema, value)) || schema['~standard'].validate(value)
  }
  return { '~standard': { version: 1, vendor: 'zod', validate } }
}

/** Zod 4 derives more promises from that of a transform, so its first try must not be dropped. */
function validateOnce(
  schema: ZodPart,
  value: unknown,
): Validation | Promise<Validation> | undefined {
  const { _zod: internals, safeParseAsync } = schema
  if (internals?.run === undefined || safeParseAsync === undefined) return undefined
  const withMessages = async (): Promise<Validation> => {
    const { data, error } = await safeParseAsync.call(schema, value)
    return error ? { issues: error.issues } : { value: data }
  }
  const ifValid = (made: Payload): Validation | undefined =>
    made.issues.length === 0 ? { value: made.value } : undefined
  try {
    const result = internals.run({ value, issues: [] }, {})
    return 'then' in result ? result.then(made => ifValid(made) ?? withMessages()) : ifValid(result)
  } catch {
    return withMessages()
  }
}

/** Guards the user's functions in a schema, and returns whether one of them is a transform. */
function guardFunctions(schema: ZodPart): boolean {
  let hasTransform = false
  const parts = new Set<unknown>([schema])
  for (const part of parts) {
    if (parts.size > maxParts) return true
    const { _zod, _def } = Object(part) as ZodPart
    if (_zod?.def.check === 'custom') guard(_zod, 'check')
    if (_zod !== undefined) parts.add(_zod.def).add(_zod.innerType)
    else if (_def !== undefined) {
      if (guards.has(_def)) continue
      guards.add(_def)
      // A lazy schema of Zod 3 is created again for each value.
      guard(_def, 'getter', made => guardFunctions(Object(made)))
      parts.add(_def).add(Reflect.get(Object(part), 'shape'))
    } else if (isPlain(part) || Array.isArray(part)) {
      guard(part, 'refinement')
      if (guard(part, 'transform')) hasTransform = true
      // Reading a default would compute it.
      const isDefault = ['default', 'prefault'].includes(Reflect.get(part, 'type'))
      for (const key of isDefault ? ['innerType'] : Object.keys(part))
        parts.add(Reflect.get(part, key))
    }
  }
  return hasTransform
}

/** Makes a function mark its promises as handled. Awaiting one still throws. */
function guard(owner: object, name: string, onResult?: (result: unknown) => void): boolean {
  const original: unknown = Reflect.get(owner, name)
  if (typeof original !== 'function') return false
  if (guards.has(original)) return true
  const guarded = (...args: unknown[]): unknown => {
    const result: unknown = original.apply(owner, args)
    if (result instanceof Promise) result.catch(() => {})
    onResult?.(result)
    return result
  }
  guards.add(guarded)
  Reflect.set(owner, name, guarded)
  return true
}
