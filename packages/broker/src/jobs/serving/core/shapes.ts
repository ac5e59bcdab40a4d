// Checks the shape of JSON from a client. A check returns what is wrong, or undefined.

import type { JobRefusal } from '@klamm/protocol/jobs'

export interface Problem {
  /** Where in the value, such as `.job.id`. */
  readonly path: string
  readonly text: string
  readonly isTooLarge?: boolean
}

export type Shape = (value: unknown) => Problem | undefined

function expected(what: string): Problem {
  return { path: '', text: `must be ${what}` }
}

function tooLarge(size: number, limit: number, unit: string): Problem {
  return { path: '', text: `has ${size} ${unit}, but the limit is ${limit}`, isTooLarge: true }
}

export const boolean: Shape = value =>
  typeof value === 'boolean' ? undefined : expected('a boolean')

export function text(max: number, min = 0): Shape {
  return value => {
    if (typeof value !== 'string') return expected('a string')
    if (value.length > max) return tooLarge(value.length, max, 'characters')
    return value.length < min ? expected('a string that is not empty') : undefined
  }
}

const base64Pattern = /^[A-Za-z0-9+/]*={0,2}$/

export function base64(maxBytes: number): Shape {
  return value => {
    if (typeof value !== 'string' || !base64Pattern.test(value)) return expected('base64')
    const bytes = Math.floor(value.length * 0.75)
    return bytes - 2 > maxBytes ? tooLarge(bytes, maxBytes, 'bytes') : undefined
  }
}

export function number(min: number, max: number): Shape {
  const problem = expected(`a number from ${min} to ${max}`)
  return value => (typeof value === 'number' && value >= min && value <= max ? undefined : problem)
}

export function integer(min: number, max: number): Shape {
  const [inRange, problem] = [number(min, max), expected(`an integer from ${min} to ${max}`)]
  return value => (Number.isInteger(value) && inRange(value) === undefined ? undefined : problem)
}

export function oneOf(values: readonly string[]): Shape {
  const problem = expected(`one of ${values.join(', ')}`)
  return value => (values.includes(value as string) ? undefined : problem)
}

/** Also accepts the value `other`. */
export function or(other: unknown, shape: Shape): Shape {
  return value => (value === other ? undefined : shape(value))
}

export function optional(shape: Shape): Shape {
  return or(undefined, shape)
}

export function list(item: Shape, max: number, min = 0): Shape {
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

export function pair(first: Shape, second: Shape): Shape {
  return value =>
    Array.isArray(value) && value.length === 2
      ? (first(value[0]) ?? second(value[1]))
      : expected('a list of two')
}

/** Unknown fields are refused, because parts of a request are stored as they are. */
export function object(fields: Readonly<Record<string, Shape>>): Shape {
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
export function tagged(
  tag: string,
  variants: Readonly<Record<string, Readonly<Record<string, Shape>>>>,
): Shape {
  const names = oneOf(Object.keys(variants))
  const shapes = new Map<unknown, Shape>(
    Object.entries(variants).map(([name, fields]) => [name, object({ [tag]: names, ...fields })]),
  )
  return value => {
    const name = (value as Record<string, unknown> | null | undefined)?.[tag]
    return (shapes.get(name) ?? (() => ({ ...(names(name) as Problem), path: `.${tag}` })))(value)
  }
}

export function refusalOf(shape: Shape, value: unknown, what: string): JobRefusal | undefined {
  const problem = shape(value)
  if (problem === undefined) return undefined
  const refused = problem.isTooLarge === true ? 'MESSAGE_TOO_LARGE' : 'INVALID_REQUEST'
  return { refused, message: `${what}${problem.path} ${problem.text}` }
}
