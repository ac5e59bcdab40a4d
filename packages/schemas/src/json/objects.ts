// Compares the keywords of JSON Schema for objects. An object is open if it allows properties that
// it does not describe. The lenient policy assumes that writers add none, and readers ignore them.

import { fieldOf, shown } from '../values.ts'
import { type Context, isEmpty, stricter } from './context.ts'
import { choicesOf, flattened, type Node, nodeOf } from './node.ts'
import { compareCounts } from './scalars.ts'
import { evaluatingParts, restOf } from './unevaluated.ts'

const aString = nodeOf('', { type: ['string'] })

export function compareObjects(context: Context): string[] {
  const { comparison, reader, writers } = context
  const required = new Set(writers.flatMap(({ assertions }) => assertions.required ?? []))
  comparison.spend(required.size)
  const names = reader.one.propertyNames
  const writtenNames = [aString, ...writers.flatMap(({ one }) => one.propertyNames ?? [])]
  return [
    ...compareNamed(context),
    ...compareOthers(context),
    ...compareRequired(context, required),
    ...compareDependencies(context, required),
    ...compareCounts(context, 'Properties', { min: required.size }),
    ...(names === undefined ? [] : context.includes(names, writtenNames)),
  ]
}

function isFalse(node: Node | undefined): boolean {
  return node?.assertions.type?.length === 0
}

/** Undefined for an open object. */
function additional({ comparison }: Context, node: Node): Node | undefined {
  const rest = restOf(comparison, node, 'additionalProperties')
  const keywords = rest === undefined ? [] : [rest.assertions, rest.one, rest.lists, rest.maps]
  return keywords.some(each => Object.keys(each).length > 0) ? rest : undefined
}

function namesIn(nodes: Iterable<Node>): Set<string> {
  return new Set([...nodes].flatMap(({ maps }) => [...(maps.properties?.keys() ?? [])]))
}

/** The writer's nodes, and the alternatives among which no choice has been made yet. */
function possibleWriters({ comparison, writers }: Context): Set<Node> {
  const all = new Set(writers)
  const chosen = new Set(writers)
  for (const node of all) {
    const open = choicesOf(node).filter(choice => !choice.some(branch => chosen.has(branch)))
    const branches = flattened(open.flat())
    comparison.spend(branches.length + (node.maps.properties?.size ?? 0))
    for (const branch of branches) all.add(branch)
  }
  return all
}

/**
 * The schemas that `node` applies to a property. If a pattern cannot be decided, a reader gets all
 * that may apply, and a writer those that certainly do.
 */
function schemasFor(context: Context, node: Node, name: string, isReader: boolean): Node[] {
  const own = node.maps.properties?.get(name)
  const schemas = own === undefined ? [] : [own]
  const parts = evaluatingParts(context.comparison, node)
  let isDescribed = parts.some(({ maps }) => maps.properties?.has(name))
  for (const [pattern, schema] of node.maps.patternProperties ?? []) {
    const matches = context.matches(pattern, name)
    if (matches ?? isReader) schemas.push(schema)
    if (matches ?? !isReader) isDescribed = true
  }
  const rest = isDescribed ? undefined : additional(context, node)
  if (rest !== undefined && !(isReader && context.isLenient && isFalse(rest))) schemas.push(rest)
  return schemas
}

function writtenAs(context: Context, name: string): Node[] {
  context.comparison.spend(context.writers.length)
  return context.writers.flatMap(writer => schemasFor(context, writer, name, false))
}

function compareNamed(context: Context): string[] {
  const { comparison, reader, writers } = context
  const { labels } = comparison
  const hasOthers = reader.maps.patternProperties ?? additional(context, reader)
  const possible = context.isLenient ? possibleWriters(context) : writers
  const names = namesIn(hasOthers ? [reader, ...possible] : [reader])
  const declared = context.isLenient ? namesIn(possible) : undefined
  return [...names].flatMap(name => {
    const written = writtenAs(context, name)
    if (written.length === 0 && declared?.has(name) === false) return []
    return schemasFor(context, reader, name, true).flatMap(schema => {
      const problems = context.includes(schema, written)
      if (isEmpty(problems)) return []
      const where = `Property ${shown(name)} of ${reader.path}`
      if (written.length === 0) {
        return (
          `${where} is in ${labels.reader} only, and the object is open in ${labels.writer}, whose data may hold anything under that name. ` +
          'Set "additionalProperties": false from the first version on, or set the compatibilityPolicy to LENIENT.'
        )
      }
      if (!isFalse(schema) || reader.maps.properties?.has(name)) return problems
      return (
        `${where} is in ${labels.writer} only, and ${labels.reader} allows no other properties. ` +
        'Have the property in both, or set the compatibilityPolicy to LENIENT.'
      )
    })
  })
}

/** Compares the properties that no schema names. */
function compareOthers(context: Context): string[] {
  const { comparison, reader, writers, isLenient } = context
  const patterns = reader.maps.patternProperties ?? new Map<string, Node>()
  const rest = additional(context, reader)
  const wanted: [string | undefined, Node][] = [...patterns]
  if (rest !== undefined && !(isLenient && isFalse(rest))) wanted.push([undefined, rest])
  const limiting = writers.filter(each => each.maps.patternProperties ?? additional(context, each))
  return wanted.flatMap(([pattern, schema]) => {
    comparison.spend(writers.length)
    const against = (writer: Node): string[] => {
      const written = writer.maps.patternProperties ?? new Map<string, Node>()
      comparison.spend(written.size)
      const same = pattern === undefined ? undefined : written.get(pattern)
      if (same !== undefined) return [...context.includes(schema, [same])]
      const others = [...written].filter(([each]) => pattern !== undefined || !patterns.has(each))
      const writtenRest = additional(context, writer)
      return [
        ...others.flatMap(([, each]) => context.includes(schema, [each])),
        ...(writtenRest === undefined ? fromOpen() : context.includes(schema, [writtenRest])),
      ]
    }
    const fromOpen = (): string[] => {
      if (isLenient || isEmpty(context.includes(schema, []))) return []
      const { labels } = comparison
      return [
        `${schema.path} restricts properties in ${labels.reader} that ${labels.writer} leaves open. ` +
          'Make it the same in both, or set the compatibilityPolicy to LENIENT.',
      ]
    }
    const results = limiting.map(against)
    return results.find(isEmpty) ?? results[0] ?? fromOpen()
  })
}

function compareRequired({ comparison, reader }: Context, required: ReadonlySet<string>): string[] {
  const { labels } = comparison
  return (reader.assertions.required ?? []).flatMap(name => {
    comparison.spend()
    if (required.has(name)) return []
    const property = reader.maps.properties?.get(name)
    const parts = property === undefined ? [] : flattened([property])
    comparison.spend(parts.length)
    if (parts.some(({ hasDefault }) => hasDefault)) return []
    return (
      `Property ${shown(name)} of ${reader.path} is required in ${labels.reader}, but data of ${labels.writer} may lack it. ` +
      'Require it in both or in neither, or give it a "default".'
    )
  })
}

function compareDependencies(context: Context, required: ReadonlySet<string>): string[] {
  const { comparison, reader, writers } = context
  const isAbsent = (name: string): boolean => writtenAs(context, name).some(isFalse)
  const problems: string[] = []
  for (const [name, needed] of Object.entries(reader.assertions.dependentRequired ?? {})) {
    const given = new Set(
      writers.flatMap(({ assertions }) => fieldOf(assertions.dependentRequired ?? {}, name)),
    )
    comparison.spend(needed.length + given.size)
    if (isAbsent(name) || needed.every(each => required.has(each) || given.has(each))) continue
    problems.push(stricter(context, 'dependentRequired', shown(name)))
  }
  for (const [name, schema] of reader.maps.dependentSchemas ?? []) {
    const given = writers.flatMap(({ maps }) => maps.dependentSchemas?.get(name) ?? [])
    if (!isAbsent(name)) problems.push(...context.includes(schema, [...writers, ...given]))
  }
  return problems
}
