// Decides which branch of `step.patched` a job takes (docs/internals/design/steps.md#patches).

import type { JobStep } from '@klamm/protocol/jobs'
import { hasEnded } from './step-replay.ts'

/** With `store`, the job takes the new branch, and must store that before its next step. */
export type Branch = 'old' | 'new' | 'store'

/** See `PatchOptions`. */
export interface PatchRules {
  readonly enabled?: boolean | undefined
  readonly impliedBy?: string | undefined
}

/** The name of the step that a job stores when it takes the new branch. */
export function markerOf(patch: string): string {
  return `patch:${patch}`
}

export class Patches {
  /** The outermost steps that may have taken effect in an earlier run. */
  readonly #stored: ReadonlySet<string>
  readonly #answers = new Map<string, boolean>()

  /** `interrupted` are the steps that have an undo, but no result. */
  constructor(steps: readonly JobStep[], interrupted: readonly string[]) {
    // The others have failed, and a retry may replace them.
    const kept = steps.filter(
      step => step.kind !== 'run' || step.after !== undefined || hasEnded(step),
    )
    const names = kept.map(({ name, outer, around }) => around?.at(-1) ?? outer ?? name)
    this.#stored = new Set([...names, ...interrupted])
  }

  /** `isPassed` is true for a step that this run has called, or that is declared as removed. */
  choose(marker: string, options: PatchRules, isPassed: (step: string) => boolean): Branch {
    const { enabled = true, impliedBy = marker } = options
    const answer = this.#answers.get(marker)
    if (answer !== undefined) return answer ? 'new' : 'old'
    const isStored = this.#stored.has(marker) || this.#stored.has(impliedBy)
    // Any step that is still to come may belong to the old branch.
    const isNew = isStored || (enabled && [...this.#stored].every(isPassed))
    this.#answers.set(marker, isNew)
    return isStored ? 'new' : isNew ? 'store' : 'old'
  }
}
