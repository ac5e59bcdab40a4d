// Warns when an open transaction keeps a `read_committed` consumer from the end of a partition.

import type { ClientEnv } from '../../env.ts'
import { LastingProblem } from '../../lasting-problem.ts'
import type { FetchPlan } from './core/effects.ts'

export class OpenTransactions {
  readonly #problem: LastingProblem

  constructor(env: ClientEnv) {
    this.#problem = new LastingProblem(env, 'reading committed messages', { mayRecur: true })
  }

  /** Call once the partitions have been updated from the response to `plan`. */
  check(plan: FetchPlan): void {
    for (const [key, { partition, fetchOffset }] of plan.partitions) {
      const { lastStableOffset: stable, highWatermark } = partition
      if (stable >= 0 && stable <= fetchOffset && fetchOffset < highWatermark) {
        this.#problem.failed('OPEN_TRANSACTION', key)
      } else this.#problem.succeeded(key)
    }
  }
}
