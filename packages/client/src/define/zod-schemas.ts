// Zod's Standard Schema first tries to validate synchronously, and drops the promise of an
// asynchronous refinement or transform. If that rejects, the process ends (colinhacks/zod#6610).
// `safeParseAsync` makes no such try.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { Validate, Validation } from '../serde/validation.ts'

interface Parser<T = unknown> {
  safeParseAsync(value: unknown): Promise<{ data?: T; error?: StandardSchemaV1.FailureResult }>
}

/** zod/mini has no `transform`. */
interface ZodSchema extends StandardSchemaV1, Parser {
  transform<T>(map: (value: unknown) => T): { catch(fallback: () => T): Parser<T> }
}

/** Returns a schema with the same results. Unless `canAwait`, a synchronous one stays so. */
export function withAsyncParsing(schema: StandardSchemaV1, canAwait: boolean): StandardSchemaV1 {
  if (schema['~standard'].vendor !== 'zod' || !('safeParseAsync' in schema)) return schema
  // Zod documents `_zod` as the way to tell version 4 from 3.
  const isFullZod4 = '_zod' in schema && 'transform' in schema
  if (!isFullZod4 && !canAwait) return schema
  const zod = schema as ZodSchema
  const validate: Validate = isFullZod4 ? withoutWaiting(zod) : value => parsed(zod, value)
  return { '~standard': { version: 1, vendor: 'zod', validate } }
}

async function parsed(schema: Parser, value: unknown): Promise<Validation> {
  const { data, error } = await schema.safeParseAsync(value)
  return error ? { issues: error.issues } : { value: data }
}

/**
 * Zod 4 waits only where it meets a promise. So a last transform gets the output of a synchronous
 * schema before `safeParseAsync` returns. An invalid value is validated again for its issues.
 */
function withoutWaiting(schema: ZodSchema): Validate {
  type End = Validation | 'invalid' | undefined
  let latest: End
  let parser: Parser<End> | undefined
  const note = (end: End): End => {
    latest = end
    return end
  }
  return value => {
    // A recursive schema is complete only when it is first used.
    parser ??= schema.transform(output => note({ value: output })).catch(() => note('invalid'))
    note(undefined)
    const parsing = parser.safeParseAsync(value)
    const end = latest
    note(undefined)
    if (end === 'invalid') return schema['~standard'].validate(value)
    return (
      end ?? parsing.then(({ data }) => (typeof data === 'object' ? data : parsed(schema, value)))
    )
  }
}

/** The schema of a field. Undefined unless it is Zod's, and nothing around it changes its value. */
export function fieldAt(schema: unknown, path: readonly PropertyKey[]): ZodSchema | undefined {
  const [key, ...rest] = path
  if (key === undefined || schema === undefined) return schema as ZodSchema | undefined
  const { _zod, _def, shape, element } = Object(schema)
  const def = _zod?.def ?? _def
  const overwrites = (check: unknown): boolean => Object(check)._zod?.def.check === 'overwrite'
  if (def === undefined || 'catchValue' in def || def.checks?.some(overwrites)) return undefined
  const inner = def.effect?.type === 'refinement' ? def.schema : def.innerType
  return inner ? fieldAt(inner, path) : fieldAt(shape?.[key] ?? element ?? def.element, rest)
}
