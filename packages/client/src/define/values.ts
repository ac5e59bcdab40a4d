// Checks the data, results and signals of a definition. A schema's input is stored, and each reader
// applies the schema to it, so a transform never gets its own output.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { KafkaError } from '../errors.ts'
import { mustBe } from '../option-checks.ts'
import { hasCode } from '../queue/errors/errors.ts'
import { withExactNumbers } from '../serde/foreign-json.ts'
import {
  issuesText,
  tryValidating,
  type Validation,
  validateParsed,
  whenValidated,
  withoutValues,
} from '../serde/validation.ts'
import { addedPaths, at, type Path, type Trials, withDefaults } from './computed-defaults.ts'
import { fromStored, fromText, parseStored, storedText, toStored } from './stored-values.ts'
import type { TypeSchema } from './types.ts'
import { fieldAt, withAsyncParsing } from './zod-schemas.ts'

/** A schema that is only a type: nothing is validated, except that the value can be stored. */
export function typed<T>(): TypeSchema<T> {
  return {
    '~standard': { version: 1, vendor: 'klamm', validate: accept<T> },
  }
}

function accept<T>(value: unknown): { readonly value: T } {
  return { value: value as T }
}

/** One kind of value, such as the data of one job. Its methods fail with ERR_SERIALIZATION. */
export class Values {
  readonly schema: StandardSchemaV1
  readonly subject: string
  /** False for `typed`. */
  readonly validates: boolean
  /** The option `revalidate` of a job. */
  readonly revalidates: boolean
  readonly #given: StandardSchemaV1

  /** Unless `canAwait`, the methods return no promise for a synchronous schema. */
  constructor(
    subject: string,
    schema: StandardSchemaV1 = typed(),
    {
      canAwait = true,
      revalidates = false,
    }: { canAwait?: boolean; revalidates?: boolean | undefined } = {},
  ) {
    if (typeof schema?.['~standard']?.validate !== 'function') {
      throw mustBe(subject, "a Standard Schema, such as one of zod's, or typed<T>()", schema)
    }
    this.subject = subject
    this.revalidates = revalidates
    this.schema = withAsyncParsing(schema, canAwait)
    this.validates = schema['~standard'].validate !== accept
    this.#given = schema
  }

  /** Returns the `storedText`, or a promise of it if the schema is asynchronous. */
  encode(value: unknown): string | Promise<string> {
    let text: string
    try {
      text = storedText(value)
    } catch {
      // The copy throws again, unless an instance was the cause.
      const plain = fromStored(this.copy(value, this.validates, true))
      return this.#checked(plain, storedText(plain))
    }
    return this.validates ? this.#checked(value, text) : text
  }

  /** Like `encode`, but for the stored form. */
  store(value: unknown): unknown {
    const text = this.encode(value)
    return typeof text === 'string' ? parseStored(text) : text.then(parseStored)
  }

  /** The stored form, unvalidated. Only a schema can notice that a reader would miss methods. */
  copy(value: unknown, dropsMethods: boolean = this.validates, keepsUndefined = false): unknown {
    try {
      return toStored(value, keepsUndefined, dropsMethods ? 'all' : 'withoutMethods')
    } catch (error) {
      if (!hasCode(error, 'MESSAGE_TOO_LARGE')) throw this.#invalid((error as Error).message)
      throw new KafkaError('MESSAGE_TOO_LARGE', `${this.subject} is too large: ${error.message}`)
    }
  }

  /** Returns the schema's output, or a promise of it if the schema is asynchronous. */
  read(stored: unknown): unknown {
    return whenValidated(validateParsed(this.schema, fromStored(stored)), result =>
      this.outputOf(result),
    )
  }

  /** For foreign JSON, before `read`. Returns a promise if the schema is asynchronous. */
  withExactNumbers(value: unknown, text: string): unknown {
    const validate = validateParsed.bind(undefined, this.schema)
    try {
      return withExactNumbers(value, text, this.validates ? validate : undefined)
    } catch (error) {
      throw this.#invalid((error as Error).message)
    }
  }

  outputOf(result: Validation): unknown {
    if (result.issues === undefined) return result.value
    throw this.#invalid(issuesText(result.issues), withoutValues(result.issues))
  }

  /** Validates what `trials` yields, at once unless the schema is asynchronous. */
  run<T>(trials: Trials<T>, last?: Validation): T | Promise<T> {
    const { done, value } = trials.next(last)
    if (done) return value
    const result = tryValidating(() => validateParsed(this.schema, fromText(value)))
    return whenValidated(result, each => this.run(trials, each))
  }

  /** The schema gets what a reader will get, and in a copy, because it may change its input. */
  #checked(value: unknown, text: string, isWhole = false): string | Promise<string> {
    const validation = this.schema['~standard'].validate(fromText(text))
    return whenValidated(validation, result => {
      // Some schemas require a property although it may be undefined.
      const whole = result.issues && !isWhole && JSON.stringify(toStored(value, true))
      if (whole && whole !== text) return this.#checked(value, whole, true)
      const output = this.outputOf(result)
      // During a wait, the caller may have changed its value.
      const added = addedPaths('then' in validation ? fromText(text) : value, output)
      if (added.length === 0) return text
      if ('then' in validation && added.every(path => fieldAt(this.#given, path)))
        return this.#withFieldDefaults(text, output, added)
      return this.run(withDefaults(text, output, added))
    })
  }

  /** Tries each default on its own schema, because the checks of other fields may be queries. */
  async #withFieldDefaults(text: string, output: unknown, paths: Path[]): Promise<string> {
    const value = fromText(text)
    for (const path of paths) {
      const field = new Values(this.subject, fieldAt(this.#given, path))
      const own = await field.run(withDefaults('', at(output, path), [[]]))
      if (path.length === 0) return own
      if (own) Reflect.set(Object(at(value, path.slice(0, -1))), path.at(-1) ?? '', fromText(own))
    }
    return JSON.stringify(this.copy(value, false, true))
  }

  #invalid(problem: string, cause?: unknown): KafkaError {
    return new KafkaError('ERR_SERIALIZATION', `${this.subject} is invalid: ${problem}`, { cause })
  }
}

/** The value, for the `completed` event, unless it would not be stored in the same form again. */
export function restoredFrom(stored: unknown): unknown {
  const value = fromStored(stored)
  return value === stored || storedText(value) === JSON.stringify(stored) ? value : stored
}
