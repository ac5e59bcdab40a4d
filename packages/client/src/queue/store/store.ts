// What the parts of an open job store share.

import type { Producer } from '../../producer/producer.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import type { JobFormat } from './job-format.ts'
import type { Leaders } from './leaders.ts'
import type { Operations } from './operations.ts'
import type { OldSchedulers, ScheduleTopic } from './schedule-topic.ts'

export interface Store<Data = unknown, Result = unknown> {
  readonly context: QueueContext
  readonly leaders: Leaders
  readonly operations: Operations
  readonly format: JobFormat<Data, Result>
  readonly oldSchedulers: OldSchedulers
  producer(): Producer
  /** Undefined once the store has all delayed jobs. */
  scheduleTopic(): ScheduleTopic | undefined
}
