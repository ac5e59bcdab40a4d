// The history of a queue's jobs, for its charts.

import type { JobFigures, QueueStatistics } from '@klamm/inspect/state/core/statistics'

/** GET /api/v1/queues/:name/statistics?span= . `span` is `hour` (the default), `day` or `week`. */
export interface StatisticsResponse {
  /** Null unless the queue is a job store. */
  readonly statistics: QueueStatistics | null
}

export type { JobFigures, QueueStatistics }
