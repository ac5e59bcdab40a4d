// Whether every value of one JSON Schema satisfies another. What cannot be proved is a problem.
// As in Confluent's registry, `oneOf` counts as `anyOf`, and `format` is not compared.

import { RE2JS, RE2JSException } from 're2js'
import type { Comparison } from '../comparison.ts'
import { compareArrays } from './arrays.ts'
import { type Context, isEmpty, stricter } from './context.ts'
import {
  allows,
  choicesOf,
  flattened,
  type JsonType,
  jsonTypes,
  type Node,
  nodeOf,
  typeOfValue,
} from './node.ts'
import { compareObjects } from './objects.ts'
import { compareNumbers, compareStrings, compareValues, textOf } from './scalars.ts'
import { irreducible } from './unevaluated.ts'

type Problems = readonly string[]
type Choice = readonly Node[]

interface Shape {
  /** Equal for nodes that can differ only in their children. */
  readonly id: number
  readonly children: readonly Node[]
}

/** RE2 expands counted repetition, so a longer pattern could take long to compile. */
const maxPatternLength = 500

export class JsonComparer {
  readonly #comparison: Comparison
  readonly #isLenient: boolean
  readonly #ids = new Map<unknown, number>()
  readonly #shapes = new Map<Node, Shape>()
  readonly #patterns = new Map<string, RE2JS | undefined>()
  /** Nodes for one type or value, which keep their identity so that results can be reused. */
  readonly #cases = new Map<string, Node>()

  constructor(comparison: Comparison, isLenient: boolean) {
    this.#comparison = comparison
    this.#isLenient = isLenient
  }

  includes(reader: Node, given: readonly Node[], settled: readonly Choice[] = []): Problems {
    const writers = flattened(given)
    this.#comparison.spend(writers.length + settled.length)
    const key = [...writers, ...settled].map(each => this.#idOf(each)).join()
    return this.#comparison.pair(reader, key, () => {
      if (writers.some(writer => this.#isSame(reader, writer))) return []
      const context = this.#contextOf(reader, writers)
      if (context.types.length === 0) return []
      const own = this.#compare(context, settled)
      if (isEmpty(own)) return own
      // The writer's alternatives may each fit. They are tried one list at a time.
      const choices = writers.flatMap(choicesOf)
      const results = choices
        .filter(choice => !settled.includes(choice))
        .map(choice =>
          choice.flatMap(branch => this.includes(reader, [...writers, branch], choices)),
        )
      return results.find(isEmpty) ?? results[0] ?? own
    })
  }

  #compare(context: Context, settled: readonly Choice[]): Problems {
    const { reader, writers, types } = context
    const mismatch = compareValues(context)
    if (!isEmpty(mismatch)) return mismatch
    const parts = [...(reader.lists.allOf ?? []), ...(reader.one.$ref ? [reader.one.$ref] : [])]
    return [
      ...(types.includes('string') ? compareStrings(context) : []),
      ...(types.includes('integer') || types.includes('number') ? compareNumbers(context) : []),
      ...(types.includes('array') ? compareArrays(context) : []),
      ...(types.includes('object') ? compareObjects(context) : []),
      ...parts.flatMap(part => this.includes(part, writers, settled)),
      ...choicesOf(reader).flatMap(choice => this.#choose(context, choice, settled)),
      ...this.#compareLogic(context),
    ]
  }

  #choose(context: Context, choice: Choice, settled: readonly Choice[]): Problems {
    const { reader, writers, types, values } = context
    for (const each of settled) this.#comparison.spend((each.length * writers.length) >> 8)
    // Branches mostly keep their places, and trying that first keeps long lists linear.
    const last = writers.findLast(writer => settled.some(each => each.includes(writer)))
    const likely = last && choice[settled.find(each => each.includes(last))?.indexOf(last) ?? 0]
    const open = writers.flatMap(choicesOf)
    if (likely && isEmpty(this.includes(likely, writers, open))) return []
    const related: Problems[] = []
    for (const branch of choice) {
      const problems = this.includes(branch, writers, open)
      if (isEmpty(problems)) return []
      if (this.#overlaps(branch, types)) related.push(problems)
    }
    const isLast = open.every(each => settled.includes(each))
    const cases = isLast ? this.#casesOf(types, values) : []
    if (cases.length > 1) {
      return cases.flatMap(each =>
        this.#choose(this.#contextOf(reader, [...writers, each]), choice, settled),
      )
    }
    if (related.length === 1) return related.flat()
    const { labels } = this.#comparison
    const keyword = choice === reader.lists.oneOf ? 'oneOf' : 'anyOf'
    return [
      `No branch of ${reader.path}/${keyword} in ${labels.reader} reads ${last?.path ?? types.join(', ')} of ${labels.writer}. Have that branch in both.`,
    ]
  }

  #casesOf(types: readonly JsonType[], values: readonly unknown[] | undefined): Node[] {
    const cases =
      values?.map(value => ({ enum: [value] })) ?? kinds(types).map(type => ({ type: [type] }))
    return cases.map(assertions => {
      const key = textOf({ comparison: this.#comparison }, assertions)
      const node = this.#cases.getOrInsertComputed(key, () => nodeOf('', assertions))
      return node
    })
  }

  #overlaps(node: Node, types: readonly JsonType[]): boolean {
    return this.#contextOf(node, flattened([node])).types.some(type => types.includes(type))
  }

  #compareLogic(context: Context): Problems {
    const { reader, writers, types } = context
    const { not, if: condition } = reader.one
    const problems: string[] = []
    if (not !== undefined && this.#overlaps(not, types)) {
      const excludes = ({ one }: Node): boolean =>
        one.not !== undefined && isEmpty(this.includes(one.not, [not]))
      if (!writers.some(excludes)) problems.push(stricter(context, 'not'))
    }
    if (condition !== undefined) {
      const twin = writers.find(
        ({ one }) => one.if !== undefined && this.#isSame(condition, one.if),
      )
      for (const keyword of ['then', 'else'] as const) {
        const [wanted, given] = [reader.one[keyword], twin?.one[keyword]]
        if (wanted !== undefined)
          problems.push(...this.includes(wanted, given ? [...writers, given] : writers))
      }
    }
    const keyword = irreducible(this.#comparison, reader)
    if (keyword !== undefined) {
      const { labels } = this.#comparison
      problems.push(
        `${reader.path} differs between ${labels.reader} and ${labels.writer}, and the effect of its "${keyword}" depends on the value. Keep it the same.`,
      )
    }
    return problems
  }

  /** Whether two schemas differ only in annotations. */
  #isSame(a: Node, b: Node): boolean {
    this.#comparison.spend()
    const [one, other] = [this.#shapeOf(a), this.#shapeOf(b)]
    if (one.id !== other.id) return false
    const isSame = (child: Node, index: number): boolean =>
      this.#isSame(child, other.children[index] ?? child)
    return isEmpty(
      this.#comparison.pair(a, b, () => (one.children.every(isSame) ? [] : ['differs'])),
    )
  }

  #shapeOf(node: Node): Shape {
    const known = this.#shapes.get(node)
    if (known !== undefined) return known
    const { assertions, one, lists, maps } = node
    const groups = [...Object.values(lists), ...Object.values(maps)]
    const keys = [...[one, lists, maps].map(Object.keys), ...groups.map(each => [...each.keys()])]
    const shape = {
      id: this.#idOf(textOf({ comparison: this.#comparison }, [assertions, keys])),
      children: [...Object.values(one), ...groups.flatMap(each => [...each.values()])],
    }
    this.#shapes.set(node, shape)
    return shape
  }

  #contextOf(reader: Node, writers: readonly Node[]): Context {
    const comparison = this.#comparison
    comparison.spend(writers.length)
    const possible = jsonTypes.filter(type =>
      writers.every(each => allows(each.assertions.type, type)),
    )
    // Any one list is enough, as the others can only remove values.
    const listed = writers.findLast(({ assertions }) => assertions.enum)?.assertions.enum
    comparison.spend(listed?.length ?? 0)
    const values = (
      listed ??
      (possible.every(type => type === 'null' || type === 'boolean')
        ? [null, true, false]
        : undefined)
    )?.filter(value => possible.includes(typeOfValue(value)))
    return {
      comparison,
      isLenient: this.#isLenient,
      reader,
      writers,
      types: values === undefined ? possible : [...new Set(values.map(typeOfValue))],
      values,
      includes: (inner, written) => this.includes(inner, written),
      matches: (pattern, text) => this.#matches(pattern, text),
    }
  }

  #matches(pattern: string, text: string): boolean | undefined {
    const isNew = !this.#patterns.has(pattern)
    if (isNew) this.#patterns.set(pattern, compiled(pattern))
    const regex = this.#patterns.get(pattern)
    const size = regex?.programSize() ?? 1
    this.#comparison.spend(1 + size * (text.length / 20 + (isNew ? 20 : 0)))
    return regex?.matcher(text).find()
  }

  #idOf(value: unknown): number {
    const id = this.#ids.getOrInsertComputed(value, () => this.#ids.size)
    return id
  }
}

/** The types without `integer`, if `number` covers it. */
function kinds(types: readonly JsonType[]): JsonType[] {
  return types.filter(type => type !== 'integer' || !types.includes('number'))
}

function compiled(pattern: string): RE2JS | undefined {
  try {
    return pattern.length > maxPatternLength ? undefined : RE2JS.compile(pattern)
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}
