// The errors of an unmarked job (docs/internals/design/steps.md#unmarked-jobs), as releases up to
// 0.9.0 store them: with the names of their classes, and no keys. Job threads import this file.

import { isKnownClass } from '../errors/error-copies.ts'
import { attempt, type ErrorFields, errorFields, isError } from '../errors/thrown.ts'
import type { ErrorList } from '../types/replay-types.ts'
import { storeForParent } from './child-errors.ts'

/** Also the form of a child job's error. 0.4.0 has stored only `className`, and no `classes`. */
export type OlderError =
  { readonly error: ErrorFields; readonly className?: string } | { readonly value?: unknown }

const maxValueLength = 2_000

/** A worker of 0.9.0 reads only this form in an unmarked job, and may get the job next. */
export function olderFormOf(thrown: unknown): OlderError {
  const text = isError(thrown) ? undefined : attempt(() => JSON.stringify({ value: thrown }))
  const fits = text !== undefined && text.length <= maxValueLength
  return JSON.parse(fits ? text : storeForParent(errorFields(thrown)))
}

/**
 * Finds the classes of the error, its causes and its inner errors in `list`, by key or by name.
 * `onUnlisted` gets the application's own class of each error that has no listed one.
 */
export function withListedClasses(
  { error, className = 'Error' }: Extract<OlderError, { error: unknown }>,
  list: ErrorList,
  onUnlisted: (name: string) => void = () => {},
): ErrorFields {
  const keysOf = (name: string): string[] =>
    Object.hasOwn(list, name)
      ? [name]
      : Object.keys(list).filter(key => Object(list[key]).name === name)
  const inner = (each: ErrorFields | string) => (typeof each === 'string' ? each : listed(each))
  const listed = (fields: ErrorFields): ErrorFields => {
    const { classes = [], cause, errors } = fields
    const keys = [...(fields.keys ?? []), ...classes].flatMap(keysOf)
    const own = classes.find(name => name !== '' && !isKnownClass(name))
    if (own !== undefined && keys.length === 0) onUnlisted(own)
    return { ...fields, keys, cause: cause && inner(cause), errors: errors?.map(inner) }
  }
  return listed({ classes: [className], ...error })
}
