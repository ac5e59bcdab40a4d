// Copies an error into bounded JSON without credentials, and builds an error from such a copy. Job
// threads import this file.

import { types } from 'node:util'
import { KafkaError } from '../../errors.ts'
import type { ErrorList } from '../types/replay-types.ts'
import { RetryAfterError, retryAfterMs } from './retry-after.ts'
import {
  attempt,
  clipped,
  type ErrorFields,
  errorFields,
  isError,
  listedKeysOf,
  markOversize,
  markUnrecoverable,
  prototypesOf,
} from './thrown.ts'
import { UnrecoverableError } from './unrecoverable.ts'

/** A stored format. */
export type Copy =
  | string
  | number
  | boolean
  | null
  | readonly [type: 'undefined']
  | readonly [type: 'Date' | 'bigint' | 'number', text: string]
  | readonly [type: 'array', items: readonly Copy[]]
  | readonly [type: 'object', members: readonly Member[]]
  | readonly [type: 'error', members: readonly Member[], head: ErrorHead]

type Member = readonly [key: string, value: Copy, isEnumerable: boolean]

interface ErrorHead
  extends Pick<ErrorFields, 'frames' | 'keys' | 'isOversize' | 'isUnrecoverable'> {
  /** Its class among `knownClasses`, for a worker that lists none of its `keys`. */
  readonly base?: string | undefined
}

export interface CopyLimits {
  /** Of the objects and arrays in one error. */
  readonly depth: number
  readonly textLength: number
  /** Of one error, object or array. */
  readonly members: number
  /** These two count for the whole copy. */
  readonly objects: number
  readonly errors: number
  readonly frames: number
}

const builtInClasses: ErrorList = {
  ...{ AggregateError, DOMException, EvalError, RangeError },
  ...{ ReferenceError, SyntaxError, TypeError, URIError },
}
const knownClasses: ErrorList = {
  ...builtInClasses,
  KafkaError,
  RetryAfterError,
  UnrecoverableError,
}

/** Whether a copy keeps this class although it is not listed. */
export function isKnownClass(name: string): boolean {
  return name === 'Error' || Object.hasOwn(knownClasses, name)
}

const secretKey =
  /header|cookie|auth(?!or)|authoriz|bearer|jwt|token|secret|passw|passphrase|pwd|credential|signature|session|(?:api|access|private).?key|connection.?string/i
/** Where client libraries keep the request, or themselves. */
const requestKey =
  /^(?:config|req|request(?:_?(?:body|options|data).*)?|options|opts|client|socket|agent|connection|args|spawnargs|env|pass|dsn)$/i
const urlWithSecret = /:\/\/[^\s/]*@|\?[^\s?=]+=|^(?:Bearer|Basic) \S+$/
/** The only texts that are kept inside the properties of an error whose class is not listed. */
const classifyingKey =
  /(?:code|type|kind|status|statusText|reason|message)$|^(?:errors?|name|param|field|path)$/i
/** What is read of an instance, such as a `Response`. */
const instanceKeys = ['status', 'statusCode', 'statusText', 'ok', 'code']
const maxKeyLength = 100

interface Place {
  readonly path: string
  readonly key: string
  readonly depth: number
  readonly keepsTexts: boolean
}

/** For one copy. */
export class ErrorCopier {
  /** What the copy lacks, such as `response.headers`. */
  readonly lost = new Set<string>()
  readonly #list: ErrorList
  readonly #limits: CopyLimits
  readonly #parents = new Set<unknown>()
  #objects = 0
  #errors = 0

  constructor(list: ErrorList, limits: CopyLimits) {
    this.#list = list
    this.#limits = limits
  }

  copy(thrown: unknown): Copy {
    const copy = this.#read(() => thrown, { path: '', key: 'message', depth: 0, keepsTexts: false })
    return copy === undefined ? ['undefined'] : copy
  }

  /** The own properties that are objects. `details` are meant for a caller, so they keep texts. */
  objectsOf(error: Error): Member[] | undefined {
    const isListed = listedKeysOf(error, this.#list) !== undefined
    const copies = [...new Set(['details', ...Object.keys(error).slice(0, this.#limits.members)])]
      .filter(key => key !== 'cause' && key !== 'errors')
      .flatMap(key => {
        const value = attempt(() => Reflect.get(error, key))
        const place = { path: '', key: '', depth: 0, keepsTexts: isListed || key === 'details' }
        return typeof value === 'object' && value !== null ? this.#members(error, [key], place) : []
      })
    return copies.length > 0 ? copies : undefined
  }

  /** Undefined if the value is omitted. Any getter or proxy may throw. */
  #read(get: () => unknown, place: Place): Copy | undefined {
    const copy = attempt(() => this.#value(get(), place))
    if (copy === undefined) this.lost.add(place.path || 'its value')
    return copy
  }

  #value(value: unknown, place: Place): Copy | undefined {
    if (value === undefined) return ['undefined']
    if (value === null || typeof value === 'boolean') return value
    if (typeof value === 'number') return Number.isFinite(value) ? value : ['number', `${value}`]
    if (secretKey.test(place.key) || requestKey.test(place.key)) return undefined
    if (typeof value === 'string') return this.#text(value, place)
    if (typeof value === 'bigint')
      return `${value}`.length > maxKeyLength ? undefined : ['bigint', `${value}`]
    if (types.isDate(value)) return ['Date', `${value.getTime()}`]
    if (typeof value !== 'object' || this.#parents.has(value)) return undefined
    this.#parents.add(value)
    try {
      const isListed = listedKeysOf(value, this.#list) !== undefined
      return isListed || isError(value) ? this.#error(value, place) : this.#object(value, place)
    } finally {
      this.#parents.delete(value)
    }
  }

  #text(value: string, { path, key, depth, keepsTexts }: Place): string | undefined {
    if (!keepsTexts && depth > 1 && !classifyingKey.test(key)) return undefined
    const text = clipped(value, this.#limits.textLength)
    if (key !== 'message' && urlWithSecret.test(text)) return undefined
    if (text !== value) this.lost.add(`the end of ${path || 'its text'}`)
    return text
  }

  #object(value: object, place: Place): Copy | undefined {
    const { depth, members, objects } = this.#limits
    if (place.depth > depth || ++this.#objects > objects) return undefined
    if (Array.isArray(value)) {
      if (value.length > members) this.lost.add(`the end of ${place.path}`)
      const inner = { ...place, path: `${place.path}[]`, depth: place.depth + 1 }
      const items = Array.from(value.slice(0, members), item => this.#read(() => item, inner))
      return ['array', items.filter(item => item !== undefined)]
    }
    if (prototypesOf(value).length === 0)
      return ['object', this.#members(value, Object.keys(value), place)]
    const keys = instanceKeys.filter(key => key in value)
    if (keys.length === 0 && place.depth > 0) return undefined
    this.lost.add(`parts of ${place.path || 'its value'}`)
    return ['object', this.#members(value, place.depth > 0 ? keys : Object.keys(value), place)]
  }

  #error(error: object, { path }: Place): Copy | undefined {
    if (++this.#errors > this.#limits.errors) return undefined
    const fields = errorFields(error)
    const { isOversize, isUnrecoverable } = fields
    const [keys, base] = [listedKeysOf(error, this.#list), baseOf(fields)]
    const frames = fields.frames.slice(0, this.#limits.frames)
    const head = { frames, keys, base, isOversize, isUnrecoverable }
    const [own, className] = [Object.getPrototypeOf(error), error.constructor?.name]
    if (own !== prototypeFor(head, this.#list) && className !== 'Error' && className !== base)
      this.lost.add(`the class ${className}`)
    // A getter may read a private field, which the copy will not have.
    const getters = prototypesOf(error).flatMap(prototype =>
      Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([key, { get }]) =>
        // With `--frozen-intrinsics`, `constructor` and `toString` are getters too.
        get && !(key in Object.prototype) ? key : [],
      ),
    )
    const first = ['name', 'message', 'code', 'cause'].filter(key => key in error)
    const names = new Set([...first, ...Object.getOwnPropertyNames(error), ...getters])
    names.delete('stack')
    const place = { path, key: '', depth: 0, keepsTexts: keys !== undefined }
    return ['error', this.#members(error, [...names], place), head]
  }

  #members(owner: object, keys: readonly string[], outer: Place): Member[] {
    const kept = keys.slice(0, this.#limits.members).filter(key => key.length <= maxKeyLength)
    if (kept.length < keys.length) this.lost.add(`parts of ${outer.path || 'its value'}`)
    return kept.flatMap((key): Member[] => {
      const path = outer.path === '' ? key : `${outer.path}.${key}`
      const place = { ...outer, path, key, depth: outer.depth + 1 }
      const copy = this.#read(() => Reflect.get(owner, key), place)
      const isEnumerable = Object.prototype.propertyIsEnumerable.call(owner, key)
      return copy === undefined ? [] : [[key, copy, isEnumerable]]
    })
  }
}

/** For the error that ends a job, which its waiters and its parent get. */
export function fieldsWithObjects(thrown: unknown, list: ErrorList = {}): ErrorFields {
  const limits = { depth: 5, textLength: 300, members: 50, objects: 50, errors: 2, frames: 0 }
  return errorFields(thrown, list, error => new ErrorCopier(list, limits).objectsOf(error))
}

/** For the error of a child job, which is stored as `ErrorFields`. */
export function copyOfFields(fields: ErrorFields | string): Copy {
  if (typeof fields === 'string') return fields
  const { name, message, properties, cause, errors } = fields
  const members = Object.entries(properties).map(([key, value]): Member => [key, value, true])
  members.push(...((fields.objects ?? []) as Member[]))
  members.push(['name', name, false], ['message', message, false])
  if (cause !== undefined) members.push(['cause', copyOfFields(cause), false])
  const base = baseOf(fields)
  if (errors !== undefined || base === 'AggregateError')
    members.push(['errors', ['array', errors?.map(copyOfFields) ?? []], false])
  return ['error', members, { ...fields, base }]
}

/** Calls no constructor of the user's. */
export function fromCopy(copy: Copy, list: ErrorList): unknown {
  if (typeof copy !== 'object' || copy === null) return copy
  if (copy[0] === 'undefined') return undefined
  if (copy[0] === 'array') return copy[1].map(item => fromCopy(item, list))
  if (copy[0] === 'object') return withMembers({}, copy[1], list)
  if (copy[0] === 'bigint') return BigInt(copy[1])
  if (copy[0] !== 'error') return copy[0] === 'Date' ? new Date(Number(copy[1])) : Number(copy[1])
  const [, members, head] = copy
  const blank = head.base === 'KafkaError' ? new KafkaError('ERR_HANDLER', '') : new Error()
  const error = withMembers(blank, members, list)
  const stack = [attempt(() => `${error.name}: ${error.message}`), ...head.frames].join('\n')
  withMembers(error, [['stack', stack, false]], list)
  if (head.isUnrecoverable) markUnrecoverable(error)
  if (head.isOversize) markOversize(error)
  return Object.setPrototypeOf(error, prototypeFor(head, list))
}

/** An assignment would call a setter, and fail for a member of a frozen prototype. */
function withMembers<T extends object>(owner: T, members: readonly Member[], list: ErrorList): T {
  for (const [key, copy, enumerable] of members) {
    const value = fromCopy(copy, list)
    Object.defineProperty(owner, key, { value, enumerable, writable: true, configurable: true })
  }
  return owner
}

function prototypeFor({ keys, base = '' }: ErrorHead, list: ErrorList): object {
  const key = keys?.find(each => Object.hasOwn(list, each))
  return ((key === undefined ? knownClasses[base] : list[key]) ?? Error).prototype
}

/** No minifier renames a built-in class, and Klamm's own are known by their fields. */
function baseOf(fields: ErrorFields): string | undefined {
  if (fields.isUnrecoverable) return 'UnrecoverableError'
  if (fields.name === 'KafkaError' && 'code' in fields.properties) return 'KafkaError'
  if (retryAfterMs({ ...fields, cause: undefined }, () => 0) !== undefined) return 'RetryAfterError'
  return fields.classes?.findLast(name => Object.hasOwn(builtInClasses, name))
}
