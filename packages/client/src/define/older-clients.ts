// A process may have two copies of this package, so a definition may get a client of 0.5.0.

import { invalid } from '../errors.ts'
import { declareSchedulers } from '../queue/definitions/definitions.ts'
import type { Queue } from '../queue/queue.ts'
import type { JobHandler } from '../queue/types/types.ts'
import { withSource } from './handlers.ts'

export function isOlder(queue: Queue): boolean {
  return queue[declareSchedulers] === undefined
}

export function needsNewerClient(feature: string, release = '0.6.0'): Error {
  const problem = 'the client is from an older copy of the package in this process'
  return invalid(`${feature} needs Klamm ${release}, but ${problem}; upgrade it (see npm ls klamm)`)
}

/** Adds the members that the jobs of an older worker lack. */
export function forOlderWorker(queueName: string, handler: JobHandler): JobHandler {
  const get = (): never => {
    throw needsNewerClient('job.isLastAttempt')
  }
  const run: JobHandler = (job, context) => {
    Object.defineProperty(job, 'isLastAttempt', { get, enumerable: false })
    return handler(Object.assign(job, { queueName }), context)
  }
  return withSource(run, [handler])
}
