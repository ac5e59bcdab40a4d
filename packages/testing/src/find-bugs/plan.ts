// Which faults a search tries, in which order, and their names.

import { reject } from '@klamm/cluster/internal/faults/checks'
import { withoutRareWords } from './path-names.ts'

/** In the order in which they are tried. */
const kinds = ['kill', 'freeze', 'fail', 'lose', 'delay', 'term'] as const
export type FaultKind = (typeof kinds)[number]

export interface PlannedFault {
  readonly kind: FaultKind
  /** The target and the name of a request, such as `DATABASE_URL INSERT INTO charges`. */
  readonly point: string
  /** Counts such requests from 1, since the run began or had its previous fault. */
  readonly nth: number
}

/** The faults of one run. */
export type Plan = readonly PlannedFault[]

/**
 * How many requests of one name get faults. Later rounds of a loop seldom differ from the first
 * ones, but the requests of an unknown protocol share a name without being a loop.
 */
export function maxNth(point: string): number {
  return isNumbered(point) ? 20 : 3
}

export const isNumbered = (point: string): boolean => /^\S+ (encrypted )?request$/.test(point)

export function faultsAt(points: readonly string[], instances: number): PlannedFault[] {
  const counts = new Map<string, number>()
  const places = points.flatMap(point => {
    const nth = (counts.get(point) ?? 0) + 1
    counts.set(point, nth)
    return nth > maxNth(point) ? [] : [{ point, nth }]
  })
  return kinds
    .filter(kind => kind !== 'freeze' || instances > 1)
    .flatMap(kind => places.map(place => ({ kind, ...place })))
}

/** After a longer start, a restart costs more than any other fault. */
const slowStartMs = 8_000
const restarts: readonly FaultKind[] = ['kill', 'term']

/** Keeps the order otherwise, so that a service that starts quickly always gets the same report. */
export function cheapFirst(plans: readonly Plan[], startMs: number): Plan[] {
  const cost = (plan: Plan): number => plan.filter(({ kind }) => restarts.includes(kind)).length
  return startMs > slowStartMs ? plans.toSorted((a, b) => cost(a) - cost(b)) : [...plans]
}

/**
 * `groups` has the pairs of each first fault, which take turns. Requests that only error handling
 * sends come first, because no single fault has reached them.
 */
export function orderPairs(groups: readonly Plan[][], usual: readonly string[]): Plan[] {
  const isUsual = (plan: Plan): number => Number(plan.every(({ point }) => usual.includes(point)))
  return groups
    .flatMap(group => group.map((plan, turn) => ({ plan, turn, rank: isUsual(plan) })))
    .sort((a, b) => a.rank - b.rank || a.turn - b.turn)
    .map(({ plan }) => plan)
}

export function nameOf(plan: Plan): string {
  return plan
    .map(({ kind, point, nth }) => `${kind}:${point}${nth > 1 ? `#${nth}` : ''}`)
    .join(' + ')
}

export function parsePlan(name: string): Plan {
  return withoutRareWords(name)
    .split(' + ')
    .map(part => {
      const [, word, point = '', nth = 1] = /^(\w+):(.+?)(?:#([1-9]\d*))?$/.exec(part.trim()) ?? []
      const kind = kinds.find(each => each === word)
      if (kind !== undefined) return { kind, point, nth: Number(nth) }
      return reject('only', "a fault from a report, such as 'kill:Kafka OffsetCommit orders'", name)
    })
}
