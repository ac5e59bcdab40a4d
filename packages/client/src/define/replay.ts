// What the workers of a definition get for the values of steps.

import type { ReplaySettings } from '../queue/options/replay-options.ts'
import { fromStored } from './stored-values.ts'
import { Values } from './values.ts'

/** Steps have no schema, but keep the same types as the other values of a definition. */
export const stepValues: ReplaySettings['values'] = {
  store: (value, step) => new Values(`the value of the step ${step}`).copy(value, true),
  restore: fromStored,
}
