// Validation with a Standard Schema.

import type { StandardSchemaV1 } from '@standard-schema/spec'

export type Validation = StandardSchemaV1.Result<unknown>
export type Validate = (value: unknown) => Validation | Promise<Validation>

export const isoTime = /^(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/

/** Continues at once unless the schema is asynchronous. */
export function whenValidated<T>(
  result: Validation | Promise<Validation>,
  next: (result: Validation) => T | Promise<T>,
): T | Promise<T> {
  return 'then' in result ? result.then(next) : next(result)
}

/** For a trial, or a value that has passed before: a schema that throws rejects the whole value. */
export function tryValidating(validate: () => ReturnType<Validate>): ReturnType<Validate> {
  const failed = (): Validation => ({ issues: [] })
  try {
    const result = validate()
    return 'then' in result ? result.catch(failed) : result
  } catch {
    return failed()
  }
}

/** Returns the schema's output, or throws a TypeError that names the fields. */
export function outputOf(result: Validation | Promise<Validation>): unknown {
  if ('then' in result) {
    // The result is discarded; avoid an unhandled rejection.
    result.catch(() => undefined)
    throw new TypeError('the schema must validate synchronously, but it returned a promise')
  }
  if (result.issues === undefined) return result.value
  throw Object.defineProperty(new TypeError(issuesText(result.issues)), rejection, { value: true })
}

/** Global, because the serde may come from another bundle than the queue. */
const rejection = Symbol.for('klamm.schemaRejection')

/** Whether `outputOf` has thrown it for a value that another version of the schema may accept. */
export function isSchemaRejection(error: unknown): boolean {
  return rejection in Object(error)
}

const maxListedIssues = 100

/** Such as `items.0.quantity: expected a number`. */
export function issuesText(issues: readonly StandardSchemaV1.Issue[]): string {
  const texts = issues
    .slice(0, maxListedIssues)
    .map(issue => [pathOf(issue).join('.'), messageOf(issue)].filter(Boolean).join(': '))
  if (issues.length > texts.length) texts.push(`and ${issues.length - texts.length} more`)
  return texts.join('; ')
}

/** The issues of Valibot and ArkType hold the value, which a logger would print. */
export function withoutValues(issues: readonly StandardSchemaV1.Issue[]): StandardSchemaV1.Issue[] {
  return Array.from(issues, issue => {
    const hasValue = 'input' in issue || 'data' in issue || messageOf(issue) !== issue.message
    return hasValue ? { message: messageOf(issue), path: pathOf(issue) } : issue
  })
}

/** Puts the value's type in place of the value, which Valibot, ArkType and Zod 3 quote. */
function messageOf(issue: StandardSchemaV1.Issue): string {
  const { code, received, data, input = data, message } = Object(issue)
  const value: unknown = /^invalid_(?:enum_value|literal)$/.test(code) ? received : input
  if (!/^(?:string|number|bigint)$/.test(typeof value) || typeof message !== 'string')
    return message
  const other = typeof value === 'string' ? JSON.stringify(value) : `${value}`
  let text = message
  for (const form of [`"${value}"`, `'${value}'`, other]) {
    for (const verb of ['received', 'Received', 'was']) {
      text = text.replaceAll(`${verb} ${form}`, `${verb} a ${typeof value}`)
    }
  }
  return text
}

/**
 * Validates a value that was read from JSON, and may change it: where the schema rejects an ISO
 * time, it gets a Date instead, and for an integer the bigint that it expects.
 */
export function validateParsed(
  schema: StandardSchemaV1,
  value: unknown,
): Validation | Promise<Validation> {
  return whenValidated<Validation>(schema['~standard'].validate(value), first => {
    if (first.issues === undefined) return first
    const root = { value }
    const revived = Array.from(first.issues, each => revive(root, ['value', ...pathOf(each)], each))
    if (!revived.includes(true)) return first
    const again = schema['~standard'].validate(root.value)
    return whenValidated<Validation>(again, second =>
      (second.issues?.length ?? 0) < first.issues.length ? second : first,
    )
  })
}

function revive(parent: unknown, [key = '', ...rest]: readonly string[], issue = {}): boolean {
  if (typeof parent !== 'object' || parent === null || !Object.hasOwn(parent, key)) return false
  const member: unknown = Reflect.get(parent, key)
  if (rest.length > 0) return revive(member, rest, issue)
  if (Number.isSafeInteger(member) && /bigint/.test(Object(issue).expected))
    return Reflect.set(parent, key, BigInt(member as number))
  // A union reports the whole object.
  if (typeof member === 'object' && member !== null) {
    return Object.keys(member)
      .map(inner => revive(member, [inner]))
      .includes(true)
  }
  return (
    typeof member === 'string' && isoTime.test(member) && Reflect.set(parent, key, new Date(member))
  )
}

export function pathOf({ path = [] }: StandardSchemaV1.Issue): string[] {
  return Array.from(path, part => String(typeof part === 'object' ? part?.key : part))
}
