// Compares the keywords of JSON Schema for arrays.

import { type Context, isEmpty, stricter } from './context.ts'
import type { Node } from './node.ts'
import { compareCounts } from './scalars.ts'
import { restOf } from './unevaluated.ts'

export function compareArrays(context: Context): string[] {
  const { comparison, reader, writers } = context
  const itemAt = (node: Node, index: number): Node[] => {
    const item = node.lists.prefixItems?.[index] ?? restOf(comparison, node, 'items')
    return item === undefined ? [] : [item]
  }
  const longest = [reader, ...writers].reduce(
    (length, { lists }) => Math.max(length, lists.prefixItems?.length ?? 0),
    0,
  )
  const problems: string[] = []
  let max = writers.reduce(
    (least, each) => Math.min(least, each.assertions.maxItems ?? least),
    Infinity,
  )
  // The last index stands for all that follow.
  for (let index = 0; index <= longest && index < max; index++) {
    comparison.spend(writers.length)
    const written = writers.flatMap(writer => itemAt(writer, index))
    if (written.some(({ assertions }) => assertions.type?.length === 0)) max = index
    else for (const item of itemAt(reader, index)) problems.push(...context.includes(item, written))
  }
  const isUnique = max <= 1 || writers.some(({ assertions }) => assertions.uniqueItems)
  if (reader.assertions.uniqueItems && !isUnique)
    problems.push(stricter(context, 'uniqueItems', true))
  if (!containsFits(context)) problems.push(stricter(context, 'contains'))
  return [...problems, ...compareCounts(context, 'Items', { max })]
}

function containsFits({ reader, writers, includes }: Context): boolean {
  const wanted = reader.one.contains
  if (wanted === undefined) return true
  const { minContains = 1, maxContains } = reader.assertions
  return writers.some(({ one: { contains }, assertions }) => {
    if (contains === undefined || (assertions.minContains ?? 1) < minContains) return false
    if (!isEmpty(includes(wanted, [contains]))) return false
    if (maxContains === undefined) return true
    return (
      (assertions.maxContains ?? Infinity) <= maxContains && isEmpty(includes(contains, [wanted]))
    )
  })
}
