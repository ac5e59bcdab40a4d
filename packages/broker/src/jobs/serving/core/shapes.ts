// Checks the shape of JSON from a client. A check returns what is wrong, or undefined.

import type { JobBytes, JobData, JobRefusal } from '@klamm/protocol/jobs'

export interface Problem {
  /** Where in the value, such as `.job.id`. */
  readonly path: string
  readonly text: string
  readonly isTooLarge?: boolean
}

/**
 * Checks that a value is a `T`. A shape fits only its exact type, so a request's type and its check
 * cannot differ by a field, or by whether one is optional.
 */
export interface Shape<T> {
  (value: unknown): Problem | undefined
  /** Never set. It makes the compiler compare `T` in both directions. */
  readonly type?: (value: T) => T
}

export type FieldShapes<T> = { readonly [Name in keyof Required<T>]: Shape<T[Name]> }

/** The fields of each member of a union, by the value of its field `Tag`. */
type Variants<T extends Record<Tag, string>, Tag extends string> = {
  readonly [Name in T[Tag]]: FieldShapes<Omit<Extract<T, Record<Tag, Name>>, Tag>>
}

type Check = (value: unknown) => Problem | undefined

function expected(what: string): Problem {
  return { path: '', text: `must be ${what}` }
}

function tooLarge(size: number, limit: number, unit: string): Problem {
  return { path: '', text: `has ${size} ${unit}, but the limit is ${limit}`, isTooLarge: true }
}

export const boolean: Shape<boolean> = value =>
  typeof value === 'boolean' ? undefined : expected('a boolean')

export function text(max: number, min = 0): Shape<string> {
  return value => {
    if (typeof value !== 'string') return expected('a string')
    if (value.length > max) return tooLarge(value.length, max, 'characters')
    return value.length < min ? expected('a string that is not empty') : undefined
  }
}

const base64Pattern = /^[A-Za-z0-9+/]*={0,2}$/

export function base64(maxBytes: number): Shape<string> {
  return value => {
    if (typeof value !== 'string' || !base64Pattern.test(value)) return expected('base64')
    const bytes = Math.floor(value.length * 0.75)
    return bytes - 2 > maxBytes ? tooLarge(bytes, maxBytes, 'bytes') : undefined
  }
}

/** Like `base64`, but also accepts bytes from beside the JSON. No JSON looks like them. */
export function jobData(maxBytes: number): Shape<JobData> {
  const text = base64(maxBytes)
  return value => {
    const bytes = (value as Partial<JobBytes> | null | undefined)?.bytes
    if (!(bytes instanceof Uint8Array)) return text(value)
    return bytes.length > maxBytes ? tooLarge(bytes.length, maxBytes, 'bytes') : undefined
  }
}

export function number(min: number, max: number): Shape<number> {
  const problem = expected(`a number from ${min} to ${max}`)
  return value => (typeof value === 'number' && value >= min && value <= max ? undefined : problem)
}

export function integer(min: number, max: number): Shape<number> {
  const [inRange, problem] = [number(min, max), expected(`an integer from ${min} to ${max}`)]
  return value => (Number.isInteger(value) && inRange(value) === undefined ? undefined : problem)
}

export function oneOf<const T extends string>(values: readonly T[]): Shape<NoInfer<T>> {
  const problem = expected(`one of ${values.join(', ')}`)
  return value => (values.includes(value as T) ? undefined : problem)
}

/** Also accepts the value `other`. */
export function or<const Other, T>(other: Other, shape: Shape<T>): Shape<NoInfer<T | Other>> {
  return value => (value === other ? undefined : shape(value))
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return or(undefined, shape)
}

export function list<T>(item: Shape<T>, max: number, min = 0): Shape<readonly T[]> {
  return value => {
    if (!Array.isArray(value) || value.length < min) return expected(`a list of ${min} or more`)
    if (value.length > max) return tooLarge(value.length, max, 'items')
    for (let i = 0; i < value.length; i++) {
      const problem = item(value[i])
      if (problem !== undefined) return { ...problem, path: `[${i}]${problem.path}` }
    }
    return undefined
  }
}

export function pair<A, B>(first: Shape<A>, second: Shape<B>): Shape<readonly [A, B]> {
  return value =>
    Array.isArray(value) && value.length === 2
      ? (first(value[0]) ?? second(value[1]))
      : expected('a list of two')
}

/** Accepts anything. For the items of a list that are checked and refused one by one. */
export function checkedLater<T>(): Shape<T> {
  return () => undefined
}

/** Unknown fields are refused, because parts of a request are stored as they are. */
export function object<T>(fields: NoInfer<FieldShapes<T>>): Shape<T> {
  return objectWith(fields as Readonly<Record<string, Check>>)
}

function objectWith(fields: Readonly<Record<string, Check>>): Check {
  const shapes = new Map(Object.entries(fields))
  const required = [...shapes.keys()].filter(name => fields[name]?.(undefined) !== undefined)
  return value => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      return expected('an object')
    }
    const given = value as Record<string, unknown>
    for (const name in given) {
      const shape = shapes.get(name)
      const problem = shape ? shape(given[name]) : { path: '', text: 'is not a known field' }
      if (problem !== undefined) return { ...problem, path: `.${name.slice(0, 40)}${problem.path}` }
    }
    for (const name of required) {
      if (given[name] === undefined) return { path: `.${name}`, text: 'is missing' }
    }
    return undefined
  }
}

/** An object whose field `tag` says which other fields it has. */
export function tagged<T extends Record<Tag, string>, Tag extends string>(
  tag: Tag,
  variants: Variants<T, Tag>,
): Shape<T> {
  const names = oneOf(Object.keys(variants))
  const shapes = new Map<unknown, Check>(
    Object.entries<object>(variants).map(([name, fields]) => [
      name,
      objectWith({ [tag]: names, ...fields }),
    ]),
  )
  return value => {
    const name = (value as Record<string, unknown> | null | undefined)?.[tag]
    return (shapes.get(name) ?? (() => ({ ...(names(name) as Problem), path: `.${tag}` })))(value)
  }
}

export function refusalOf(shape: Check, value: unknown, what: string): JobRefusal | undefined {
  const problem = shape(value)
  if (problem === undefined) return undefined
  const refused = problem.isTooLarge === true ? 'MESSAGE_TOO_LARGE' : 'INVALID_REQUEST'
  return { refused, message: `${what}${problem.path} ${problem.text}` }
}
