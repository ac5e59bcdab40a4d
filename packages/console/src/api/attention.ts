// The groups and queues that need attention, for the overview.

import type { QueueSummary, StuckQueue } from './queues.ts'

/** GET /api/v1/attention. Poll it: a group is found stuck by comparing observations. */
export interface Attention {
  readonly groups: Findings<GroupFinding>
  readonly queues: Findings<QueueFinding>
}

export interface Findings<T> {
  /** The first ten, the most urgent first. */
  readonly items: readonly T[]
  readonly total: number
  /** How many groups or queues were read and judged. */
  readonly checked: number
  /** What could not be judged, and why. Only if it is empty does `total: 0` mean all is well. */
  readonly unchecked: readonly string[]
}

/** `watching`: the group has lag, and has been seen neither to move nor to stand for long. */
export type GroupVerdict = Omit<GroupFinding, 'groupId'> | 'watching' | 'ok'

export interface GroupFinding {
  readonly groupId: string
  /**
   * `stuck`: it has members, but its offsets in `partitions` do not move. `uncommitted`: it has
   * members, but never committed in `partitions`. `stopped`: it has lag and no members.
   */
  readonly kind: 'stuck' | 'uncommitted' | 'stopped'
  readonly partitions: number
  /** The lag in those partitions. */
  readonly lag: number
  readonly isUpperBound: boolean
  /** For how long the console has seen no progress. The group may have stood still for longer. */
  readonly forMs: number
}

export interface QueueFinding {
  readonly name: string
  /**
   * `dying`: a job died in the last 15 minutes. `no-workers`: jobs wait in a queue without workers
   * that is not paused. `failing`: an attempt failed in that time, and jobs wait for a retry.
   * `dead`: it has older dead jobs. `too-new`: `waiting` jobs need a newer worker.
   * `stuck`: `waiting` jobs do not start for another reason. `overdue`: active jobs seem to hang.
   */
  readonly kind:
    | 'dying'
    | 'no-workers'
    | 'too-new'
    | 'stuck'
    | 'overdue'
    | 'failing'
    | 'dead'
    | 'subscription'
    | 'warning'
  /** Further health warnings. The kinds `subscription` and `warning` have nothing else. */
  readonly problems?: readonly string[]
  /** Set for `no-workers`, `too-new` and `stuck`, and for `dying` if the queue is stuck too. */
  readonly stuck?: StuckQueue | undefined
  readonly overdue?: QueueSummary['overdue']
  readonly dead: number
  readonly waiting: number
  /** Set for `failing` if no job is delayed, so the retries are those of steps. */
  readonly isInSteps?: true | undefined
  /** The last death or, for `failing`, the last failed attempt. */
  readonly last: { readonly at: number; readonly error: string | null } | null
}
