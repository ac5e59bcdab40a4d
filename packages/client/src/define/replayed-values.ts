// Applies a schema to a value that each run of a job reads again: its data, a signal, or a child's
// result. See docs/internals/design/steps.md#schemas-in-a-replay.

import { createHash } from 'node:crypto'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { RunLink } from '../queue/definitions/definitions.ts'
import { pathOf, tryValidating, validateParsed, whenValidated } from '../serde/validation.ts'
import {
  addedPaths,
  at,
  changedPaths,
  type Path,
  type Trials,
  withDefaults,
  withParts,
} from './computed-defaults.ts'
import { fromStored, fromText, isPlain, storedText } from './stored-values.ts'
import type { Values } from './values.ts'

/** Like `values.read`. `step` is the name of the step that has got the value, if any. */
export function readInRun(
  values: Values,
  stored: unknown,
  run: RunLink | undefined,
  step = '',
): unknown {
  const validations = values.validates ? run?.validations : undefined
  const value = fromStored(stored)
  const text = validations && textIfStorable(value)
  if (validations === undefined || text === undefined) return values.read(value)
  const input = validations.stored.length === 0 ? undefined : hashOf(step, text)
  const kept = validations.stored.findLast(each => each.input === input)
  const keptText = kept || validations.assumesAccepted ? (kept?.output ?? text) : undefined
  const keep = (output: unknown): unknown => {
    const made = textIfStorable(output)
    if (made === undefined || made === keptText) return output
    validations.add(() => ({
      input: input ?? hashOf(step, text),
      output: made === text ? undefined : made,
    }))
    // The handler may use a computed default outside any step, and then crash.
    const isUrgent = step === '' && made !== text && addedPaths(fromText(text), output).length > 0
    return isUrgent ? validations.save().then(() => output) : output
  }
  if (keptText === undefined)
    return whenValidated(validateParsed(values.schema, value), result =>
      keep(values.outputOf(result)),
    )
  // An undo must run whatever the schema says.
  const mustPass = values.revalidates && !run?.undoes
  const validate = () => validateParsed(values.schema, value)
  return whenValidated(mustPass ? validate() : tryValidating(validate), result => {
    if (mustPass) values.outputOf(result)
    if (result.issues !== undefined) {
      const hasOtherShape = result.issues.some(issue => isAboutShape(issue, value))
      return hasOtherShape && !run?.undoes ? values.outputOf(result) : fromText(keptText)
    }
    if (textIfStorable(result.value) === keptText) return result.value
    const output = values.run(asBefore(text, fromText(keptText), result.value))
    return output instanceof Promise ? output.then(keep) : keep(output)
  })
}

/** Today's output, with the earlier defaults, and the earlier parts that vary each time. */
function* asBefore(given: string, earlier: unknown, current: unknown): Trials<unknown> {
  const added = addedPaths(fromText(given), earlier).filter(path => at(current, path) !== undefined)
  const text =
    added.length === 0
      ? given
      : yield* withDefaults(given, withParts(current, earlier, added), added)
  const first = yield text
  const second = yield text
  // Two validations may agree on a default from the clock, so agreement proves nothing.
  const defaults = added.flatMap(path => pathsOfSameType(earlier, current, path))
  if (first === undefined || first.issues || second === undefined || second.issues)
    return withParts(current, earlier, defaults)
  const varying = changedPaths(first.value, second.value).filter(
    path => at(earlier, path) !== undefined,
  )
  return withParts(first.value, earlier, [...varying, ...defaults])
}

/** Objects are compared by member, because a deploy may have added one. */
function pathsOfSameType(earlier: unknown, current: unknown, path: Path): Path[] {
  const [before, now] = [at(earlier, path), at(current, path)]
  if (isPlain(before) && isPlain(now))
    return Object.keys(before).flatMap(key => pathsOfSameType(earlier, current, [...path, key]))
  return before?.constructor === now?.constructor && now !== undefined ? [path] : []
}

/** How Zod and ArkType label a wrong type. In Valibot, such an issue has the kind `schema`. */
const shapeCodes: readonly unknown[] = [
  'invalid_type',
  'invalid_union_discriminator',
  'invalid_value',
  'invalid_literal',
  'invalid_enum_value',
  'domain',
  'proto',
  'required',
  'unit',
]

interface Issue extends StandardSchemaV1.Issue {
  readonly code?: unknown
  readonly kind?: unknown
  readonly type?: unknown
  readonly expected?: unknown
  /** In Zod, the issues of each option of a union. */
  readonly errors?: readonly (readonly Issue[])[]
}

/** Whether the handler now expects another type, so that the earlier output would mislead it. */
function isAboutShape(issue: Issue, value: unknown): boolean {
  const part = at(value, pathOf(issue))
  // `validateParsed` has made a Date of the ISO time that this issue is about.
  if (part instanceof Date && /^date$/i.test(`${issue.expected}`)) return false
  if (issue.code === 'invalid_union') {
    return issue.errors?.every(option => option.some(each => isAboutShape(each, part))) ?? true
  }
  if ((issue.code ?? issue.kind) === undefined) return part === undefined
  return (issue.kind === 'schema' && issue.type !== 'custom') || shapeCodes.includes(issue.code)
}

function hashOf(step: string, text: string): string {
  return createHash('sha256').update(JSON.stringify(step)).update(text).digest('base64')
}

function textIfStorable(value: unknown): string | undefined {
  try {
    return storedText(value)
  } catch {
    // Such as an instance that a transform has made. Each run then applies the schema anew.
    return undefined
  }
}
