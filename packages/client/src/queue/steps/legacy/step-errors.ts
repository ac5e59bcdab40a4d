// Stores what a step has thrown as text, and builds it again for a replay. Job threads import this
// file, so it imports nothing else from the client.

import { Buffer } from 'node:buffer'
import { isDeepStrictEqual, types } from 'node:util'
import {
  detailedErrorFields,
  type ErrorFields,
  errorFields,
  errorWith,
  partsOf,
} from '../../errors/thrown.ts'
import { codeOf } from '../child-errors.ts'
import { enableInstanceOf, noteClassCode, unknownClasses } from './error-classes.ts'
import { hashOfSource } from './handler-code.ts'
import { lostProperties } from './lost-properties.ts'

type Stored = {
  /** Something was left out, such as a property that is an object. */
  readonly isPartial: boolean
  /** The first properties that were omitted or shortened. Missing before 0.6.0. */
  readonly lost?: readonly string[] | undefined
  /** Tells classes with one name apart. Missing for a built-in class, and before 0.6.0. */
  readonly classHash?: number | undefined
} & ({ readonly error: ErrorFields; readonly className: string } | { readonly value?: unknown })

/** The prototypes of the errors that steps have thrown in this thread, by `keyOf`. */
export type ErrorClasses = Map<string, object>

const maxClasses = 512

/** Below `jobLimits.thrownLength`, whatever a message needs to be escaped. */
const [maxLength, shortMessageLength] = [32_000, 4_096]
/** Details must leave room for a serializer, whose result is stored in base64. */
const maxDetailedBytes = 16_000

const builtIn = [AggregateError, Error, EvalError, RangeError, ReferenceError, SyntaxError]
const builtInClasses = new Map<string, object>(
  [...builtIn, TypeError, URIError, DOMException].map(({ name, prototype }) => [name, prototype]),
)

export function storeThrown(thrown: unknown, classes: ErrorClasses): string {
  const plain = isError(thrown) ? undefined : plainText(thrown)
  if (plain !== undefined) return plain
  const detailed = detailedErrorFields(thrown)
  const fits = Buffer.byteLength(JSON.stringify(detailed)) <= maxDetailedBytes
  const error = fits ? detailed : errorFields(thrown)
  const className = isError(thrown) ? `${thrown.constructor?.name}`.slice(0, 100) : 'Error'
  const isCustom = isError(thrown) && !builtInClasses.has(className)
  const classHash = isCustom ? hashOfClass(thrown) : undefined
  if (isCustom && classes.size < maxClasses) {
    const prototype = Object.getPrototypeOf(thrown) as object
    classes.set(className, prototype).set(keyOf(className, classHash), prototype)
  }
  const isPartial = !isError(thrown) || isLeftOut(thrown, error)
  const lost = lostProperties(thrown, error)
  const text = JSON.stringify({ error, className, classHash, isPartial, lost } satisfies Stored)
  if (text.length <= maxLength) return text
  const { name, message } = error
  const short = {
    name,
    message: message.slice(0, shortMessageLength),
    frames: [],
    properties: codeOf(error),
    classes: error.classes,
    cause: undefined,
    errors: undefined,
  }
  return JSON.stringify({
    error: short,
    className,
    classHash,
    isPartial: true,
    lost: lostProperties(thrown, short),
  })
}

function hashOfClass(instance: object): number | undefined {
  return typeof instance.constructor === 'function' ? hashOfSource(instance.constructor) : undefined
}

function keyOf(className: string, classHash: number | undefined): string {
  return classHash === undefined ? className : `${className} ${classHash}`
}

/** `isExact` is false if a handler could tell it from what was thrown. */
export function restoreThrown(
  text: string,
  classes: ErrorClasses,
): { readonly thrown: unknown; readonly isExact: boolean } & Pick<Stored, 'lost'> {
  const stored = JSON.parse(text) as Stored
  if (!('error' in stored)) return { thrown: stored.value, isExact: true }
  const { className, classHash } = stored
  const prototype = builtInClasses.get(className) ?? classes.get(keyOf(className, classHash))
  // 0.4.0 has stored only the name of the error's own class.
  const own = stored.className === 'Error' ? undefined : [stored.className]
  if (stored.error.errors?.length) own?.push('AggregateError')
  if (!builtInClasses.has(className)) own?.push(unknownClasses)
  const error = errorWith({ classes: own, ...stored.error })
  if (classHash !== undefined) noteClassCode(error, each => hashOfClass(each) === classHash)
  if (prototype !== undefined) Object.setPrototypeOf(error, prototype)
  for (const part of partsOf(error)) if (isError(part)) enableInstanceOf(part)
  // As in most errors, so that the two are equal in a comparison and as JSON.
  if (nameOf(prototype) === error.name) Reflect.deleteProperty(error, 'name')
  return { thrown: error, isExact: prototype !== undefined && !stored.isPartial, lost: stored.lost }
}

/** A getter that reads a private field throws on anything that its class has not constructed. */
function nameOf(prototype: object = {}): unknown {
  try {
    return Reflect.get(prototype, 'name')
  } catch {
    // Here and below, a getter of the user's error has thrown. The error itself is still stored.
    return undefined
  }
}

/** Undefined unless JSON keeps the value as it is. */
function plainText(value: unknown): string | undefined {
  try {
    const text = JSON.stringify({ value, isPartial: false })
    const isKept = text.length <= maxLength && isDeepStrictEqual(JSON.parse(text).value, value)
    return isKept ? text : undefined
  } catch {
    return undefined
  }
}

function isLeftOut(error: Error, { properties, message }: ErrorFields): boolean {
  try {
    const isKept = ([key, value]: [string, unknown]): boolean =>
      key === 'name' || value === undefined || properties[key] === value
    return message !== error.message || !Object.entries(error).every(isKept)
  } catch {
    return true
  }
}

function isError(value: unknown): value is Error {
  return types.isNativeError(value) || value instanceof Error
}
