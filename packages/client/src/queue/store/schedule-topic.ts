// Below `klamm.version` 6, the delayed jobs of transactions and of other producers wait in
// `Q.later` until they are due. This is how the queue reaches them; `legacy/` implements it.

import type { DescribedJob, JobAction, Page } from '@klamm/protocol/jobs'
import type { Criteria, Selection } from '../backend/selector.ts'
import type { JobScheduler } from '../types/types.ts'

export interface ScheduleFilter extends Criteria {
  /** Only the records before this offset. */
  readonly endOffset?: number | undefined
}

export interface ListedRecord extends DescribedJob {
  readonly cursor: string
  /** Its offset. */
  readonly number: number
  /** Resolves with false if the job was left as it is. */
  change(action: JobAction): Promise<boolean>
}

export interface ScheduleTopic {
  find(id: string): Promise<DescribedJob | undefined>
  list(
    filter: ScheduleFilter,
    cursor: string | undefined,
    limit: number,
  ): Promise<Page<ListedRecord>>
  count(): Promise<{ readonly jobs: number; readonly nextDueAt: number | undefined }>
  /** The `endOffset` for a snapshot; 0 if there is no job to select. */
  endFor(selection: Selection): Promise<number>
  /** Moves a job into the store. Ask the store again if this resolves with true. */
  adopt(id: string): Promise<boolean>
  cancel(id: string): Promise<boolean>
  remove(id: string, removeStored: () => Promise<boolean>): Promise<boolean>
  drain(group: string | undefined): Promise<number>
}

/** The schedulers of clients before 0.3.0, which stay in `Q.later` at every level. */
export interface OldSchedulers {
  list(limit: number): Promise<JobScheduler[]>
  remove(id: string): Promise<boolean>
  removeWithKeys(keys: readonly string[]): Promise<void>
}
