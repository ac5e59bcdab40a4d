// The server-side assignors, by the name that members use to request them.

import { assignRanges } from './range.ts'
import type { Assignor } from './subscribers.ts'
import { assignUniformly } from './uniform.ts'

export const assignors = {
  uniform: assignUniformly,
  range: assignRanges,
} as const satisfies Record<string, Assignor>

export type AssignorName = keyof typeof assignors
