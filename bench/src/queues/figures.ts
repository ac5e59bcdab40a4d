// What the loads of the queue benchmark are given, and what they measure.

import type { Shape } from '../against/systems/system.ts'

export interface Plan {
  readonly durability: Shape['durability']
  /** Default: the load's own number. */
  readonly rounds: number | undefined
  readonly isQuick: boolean
}

export interface Row {
  /** Ends with the unit. */
  readonly title: string
  readonly better: 'more' | 'less'
  /** Of the values of all rounds together. Default: their median. */
  readonly percentile?: number
}

/** One system's values in one round. */
export interface Figure {
  readonly row: Row
  readonly system: string
  readonly round: number
  readonly values: readonly number[]
}

export function figuresOf(
  system: string,
  round: number,
  measured: readonly (readonly [Row, number | readonly number[]])[],
): Figure[] {
  return measured.map(([row, values]) => ({ row, system, round, values: [values].flat() }))
}
