// Reduces `unevaluatedProperties` and `unevaluatedItems` to the simpler keywords, where that is
// possible without knowing the value.

import type { Comparison } from '../comparison.ts'
import { flattened, type Node } from './node.ts'

type Rest = 'additionalProperties' | 'items'

const unevaluated = {
  additionalProperties: 'unevaluatedProperties',
  items: 'unevaluatedItems',
} as const

/**
 * The schema of the members that `node` does not describe. For properties, those that
 * its `evaluatingParts` declare are described too.
 */
export function restOf(comparison: Comparison, node: Node, rest: Rest): Node | undefined {
  if (node.one[rest] !== undefined) return node.one[rest]
  const schema = node.one[unevaluated[rest]]
  return schema === undefined || dependsOnValue(comparison, node, rest) ? undefined : schema
}

/** The parts of `node` whose properties its `unevaluatedProperties` leaves alone. */
export function evaluatingParts(comparison: Comparison, node: Node): Node[] {
  const { additionalProperties, unevaluatedProperties } = node.one
  if (additionalProperties !== undefined || unevaluatedProperties === undefined) return [node]
  const parts = flattened([node])
  comparison.spend(parts.length)
  return parts
}

/** The keyword of `node` that cannot be reduced, if there is one. */
export function irreducible(comparison: Comparison, node: Node): string | undefined {
  const rest = (['additionalProperties', 'items'] as const).find(
    each =>
      node.one[unevaluated[each]] !== undefined && restOf(comparison, node, each) === undefined,
  )
  return rest && unevaluated[rest]
}

function dependsOnValue(comparison: Comparison, node: Node, rest: Rest): boolean {
  const parts = flattened([node])
  comparison.spend(parts.length)
  return parts.some(part => {
    const { one, lists, maps } = part
    if (lists.anyOf ?? lists.oneOf ?? one.if ?? maps.dependentSchemas) return true
    if (rest === 'items' && one.contains !== undefined) return true
    const own = rest === 'items' ? lists.prefixItems : maps.patternProperties
    return part !== node && (own ?? one[rest] ?? one[unevaluated[rest]]) !== undefined
  })
}
