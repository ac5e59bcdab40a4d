// Compares the keywords of JSON Schema that contain no schema: types, values and bounds.

import { jsonText } from '../json-text.ts'
import { shortened, shown } from '../values.ts'
import { type Context, stricter } from './context.ts'
import { type Assertions, allows, type NumericKeyword, typeOfValue } from './node.ts'

export function compareValues(context: Context): string[] {
  const { comparison, reader, types, values } = context
  const { labels } = comparison
  const { type, enum: listed } = reader.assertions
  if (type?.length === 0) {
    return [
      `${reader.path} allows nothing in ${labels.reader}, but ${labels.writer} can write it. Allow it in both.`,
    ]
  }
  const unreadable = types.filter(each => !allows(type, each))
  if (type !== undefined && unreadable.length > 0) {
    return [
      `${reader.path} has the type ${type.join(' or ')} in ${labels.reader}, which cannot read ${unreadable.join(', ')} from ${labels.writer}. ` +
        'Keep the type, or use a property with another name.',
    ]
  }
  if (listed === undefined) return []
  if (values === undefined) return [stricter(context, 'enum')]
  const known = new Set(listed.map(value => textOf(context, value)))
  const missing = values.map(value => textOf(context, value)).filter(text => !known.has(text))
  if (missing.length === 0) return []
  return [
    `${reader.path} does not allow ${shortened(missing.slice(0, 10).join(', '), 200)} in ${labels.reader}, which ${labels.writer} can write. ` +
      'List the value in both.',
  ]
}

/** Equal for equal values. */
export function textOf({ comparison }: Pick<Context, 'comparison'>, value: unknown): string {
  const text = jsonText(value, true)
  comparison.spend(1 + (text.length >> 6))
  return text
}

/** Compares the two bounds on a length or a count. */
export function compareCounts(
  context: Context,
  what: 'Length' | 'Items' | 'Properties',
  known: { readonly min?: number; readonly max?: number } = {},
): string[] {
  const [min, max] = [`min${what}`, `max${what}`] as const
  const { [min]: lowest, [max]: highest } = context.reader.assertions
  const problems: string[] = []
  if (
    lowest !== undefined &&
    ![known.min ?? 0, ...bounds(context, min)].some(each => each >= lowest)
  ) {
    problems.push(stricter(context, min, lowest))
  }
  if (
    highest !== undefined &&
    ![known.max ?? Infinity, ...bounds(context, max)].some(each => each <= highest)
  ) {
    problems.push(stricter(context, max, highest))
  }
  return problems
}

function bounds({ writers }: Context, keyword: NumericKeyword): number[] {
  return writers.flatMap(({ assertions }) => assertions[keyword] ?? [])
}

/** The context for a writer that has just these assertions. */
function narrowed(context: Context, assertions: Assertions): Context {
  context.comparison.spend()
  return { ...context, values: undefined, writers: [{ ...context.reader, assertions }] }
}

export function compareStrings(context: Context): string[] {
  const { pattern } = context.reader.assertions
  const texts = context.values?.filter(value => typeof value === 'string')
  const lengths = texts?.flatMap(text => {
    context.comparison.spend(text.length >> 6)
    const { length } = [...text]
    return compareCounts(narrowed(context, { minLength: length, maxLength: length }), 'Length')
  })
  const problems = lengths ?? compareCounts(context, 'Length')
  if (pattern === undefined) return problems
  const fits =
    context.writers.some(({ assertions }) => assertions.pattern === pattern) ||
    texts?.every(text => context.matches(pattern, text))
  return fits ? problems : [...problems, stricter(context, 'pattern', shown(pattern))]
}

export function compareNumbers(context: Context): string[] {
  if (context.values !== undefined) {
    return context.values
      .filter(value => allows(['number'], typeOfValue(value)))
      .flatMap(listed => {
        const value = Number(listed)
        // Rounding changes the divisors of a large integer.
        const multipleOf = typeof listed === 'bigint' ? 1 : Math.abs(value)
        return compareNumbers({
          ...narrowed(context, { minimum: value, maximum: value, multipleOf }),
          types: [typeOfValue(value)],
        })
      })
  }
  const isInteger = !context.types.includes('number')
  const { assertions } = context.reader
  const problems: string[] = []
  const sides = [
    [1, 'minimum', 'exclusiveMinimum'],
    [-1, 'maximum', 'exclusiveMaximum'],
  ] as const
  // With the sign, a maximum is a minimum.
  for (const [sign, closed, open] of sides) {
    const above = bounds(context, open).map(bound => sign * bound)
    const from = bounds(context, closed).map(bound => sign * bound)
    const least = isInteger
      ? [...from.map(Math.ceil), ...above.map(bound => Math.floor(bound) + 1)]
      : from
    for (const keyword of [closed, open]) {
      const bound = assertions[keyword]
      if (bound === undefined || above.some(each => each >= sign * bound)) continue
      if (least.some(each => (keyword === open ? each > sign * bound : each >= sign * bound)))
        continue
      problems.push(stricter(context, keyword, bound))
    }
  }
  const { multipleOf } = assertions
  const steps = [...bounds(context, 'multipleOf'), ...(isInteger ? [1] : [])]
  // Decimal fractions are not exact: 0.3 / 0.1 is just below 3.
  const divides = (step: number): boolean => {
    const ratio = step / (multipleOf ?? 1)
    return (
      step === multipleOf || Number.isInteger(ratio < 1e9 ? Number(ratio.toPrecision(15)) : ratio)
    )
  }
  if (multipleOf !== undefined && !steps.some(divides)) {
    problems.push(stricter(context, 'multipleOf', multipleOf))
  }
  return problems
}
