// Guesses whether a replay that goes on without a missing step could change the winner of a race.

import type { JobStep } from '@klamm/protocol/jobs'
import { rankOf, type StepReplay } from '../core/step-replay.ts'

/** Steps that began within this time of each other have no ordinary await between them. */
const togetherMs = 2

export interface Races {
  /**
   * Whether an end is held back that could win a race which it has lost: its step was open when the
   * missing one began. A new step in the very place of the missing one has replaced it. If one that
   * began together with it has begun again, the handler is past any await before them.
   */
  readonly mayChangeRace: boolean
  /** Whether a step of the missing one's kind began together with it, and has begun again. */
  readonly hasSibling: boolean
}

export function racesAt(missing: JobStep, replay: StepReplay<unknown>): Races {
  const { after: place = -1, gapMs: missingGapMs = 0 } = missing
  const isBeside = ({ after, gapMs = 0 }: JobStep): boolean =>
    after === place && Math.abs(gapMs - missingGapMs) <= togetherMs
  const { ready } = replay
  const open = ready.filter(step => (step.after ?? place + 1) <= place)
  // If the missing step ended first, it may have won a race of two branches with equal awaits.
  const isPast = open.some(step => isBeside(step) && rankOf(step) < rankOf(missing))
  const hasLost =
    open.some(({ after }) => after !== place) ||
    (open.length > 0 && open.every(({ name }) => replay.isStored(name)))
  return {
    mayChangeRace: !isPast && hasLost,
    hasSibling: ready.some(step => step.kind === missing.kind && isBeside(step)),
  }
}
