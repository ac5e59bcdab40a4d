// Logs what definitions and operators have changed about a queue's schedulers.

import type { Logger } from '@klamm/base/env'
import type { AlterJobsResult, JobOperation, JobOperations, JobRefusal } from '@klamm/protocol/jobs'

export function logSchedulerChanges(
  log: Logger,
  topic: string,
  operations: readonly (JobOperation | JobRefusal)[],
  results: AlterJobsResult,
): void {
  for (let i = 0; i < results.length; i++) {
    const [operation, result] = [operations[i], results[i]]
    if (operation === undefined || !('op' in operation)) continue
    if (operation.op === 'declareSchedulers') {
      const { changes = [] } = result as Partial<JobOperations['declareSchedulers'][1]>
      for (const [scheduler, change] of changes) {
        log.info(`a scheduler was ${change}`, { topic, scheduler, by: operation.by.process })
      }
    } else if (operation.op === 'pauseScheduler' && result === true) {
      log.info(`a scheduler was ${operation.isPaused ? 'paused' : 'resumed'}`, {
        topic,
        scheduler: operation.id,
        by: 'operator',
      })
    } else if (operation.op === 'removeScheduler' && operation.force && result === true) {
      log.info('a scheduler was removed', { topic, scheduler: operation.id, by: 'operator' })
    }
  }
}
