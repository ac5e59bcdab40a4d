// What the parts of an open job store share.

import type { CronRecords } from '../cluster/schedule-topic.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import type { JobFormat } from './job-format.ts'
import type { Leaders } from './leaders.ts'
import type { Operations } from './operations.ts'

export interface Store<Data = unknown, Result = unknown> {
  readonly context: QueueContext
  readonly leaders: Leaders
  readonly operations: Operations
  readonly format: JobFormat<Data, Result>
  readonly cronRecords: CronRecords
}
