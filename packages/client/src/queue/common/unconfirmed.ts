// Names the jobs whose results a closing worker could not hand to a broker.

import type { Logger } from '@klamm/base/env'

const maxNamed = 100

export function warnOfUnconfirmed(log: Logger, queue: string, ids: readonly string[]): void {
  const message = 'jobs may run again, because no broker has confirmed their results'
  log.warn(message, { queue, jobs: ids.length, jobIds: ids.slice(0, maxNamed).join() })
}
