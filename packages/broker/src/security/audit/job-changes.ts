// The audit log's items for AlterJobs. They cover what an operator does to a queue, and not the
// adding and running of jobs. A job's data is never included.

import type { ErrorName } from '@klamm/protocol'
import type { AlterJobsResult, JobOperation, JobRefusal } from '@klamm/protocol/jobs'
import type { AuditEvent } from './audit-events.ts'

/** `outcome` is the results of the operations, or the error with which the request has failed. */
export function jobChanges(
  topic: string,
  operations: readonly (JobOperation | JobRefusal)[],
  outcome: AlterJobsResult | ErrorName,
): AuditEvent['items'] {
  return operations.flatMap((operation, i) => {
    const text = 'op' in operation ? textOf(operation) : undefined
    if (text === undefined) return []
    const what = `${topic}: ${text}`
    if (typeof outcome === 'string') return { what, error: outcome }
    const result = outcome[i]
    if (typeof result !== 'object' || result === null) return result ? { what, error: 'NONE' } : []
    const {
      refused,
      done,
      count = done,
    } = result as Partial<JobRefusal & Record<'done' | 'count', number>>
    if (refused !== undefined) return { what, error: refused }
    if (count === undefined) return { what, error: 'NONE' }
    return count === 0 ? [] : { what: `${what}, jobs: ${count}`, error: 'NONE' }
  })
}

function textOf(operation: JobOperation): string | undefined {
  switch (operation.op) {
    case 'remove':
    case 'retry':
    case 'promote':
    case 'update':
      return `${operation.op} ${operation.id}`
    case 'bulk': {
      const { action, state, group } = operation
      return `${action} ${JSON.stringify({ states: [state], group })}`
    }
    case 'change': {
      const { mark: _, ...filter } = operation.selection
      return `${operation.action} ${JSON.stringify(filter)}`
    }
    case 'erase':
      // The audit log is a topic, which would keep the names that are being erased.
      return `erase by ${operation.by}`
    case 'reclaim':
      return `delete the records before offset ${operation.offset}`
    case 'pause':
      return operation.isPaused ? 'pause' : 'resume'
    case 'subscribe':
      return operation.from && 'subscribe'
    case 'replay':
      return 'replay'
    case 'passedOver':
      return `${operation.action} passed-over events ${JSON.stringify(operation.events ?? 'all')}`
    case 'pauseScheduler':
      return `${operation.isPaused ? 'pause' : 'resume'} scheduler ${operation.id}`
    case 'runScheduler':
      return `run scheduler ${operation.id}`
    case 'removeScheduler':
      return operation.force ? `remove scheduler ${operation.id}` : undefined
    case 'setGroup':
      return `set group ${operation.group} ${JSON.stringify(operation.rules)}`
    default:
      return undefined
  }
}
