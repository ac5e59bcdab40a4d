// Bugs of waiting for the end of a job.

import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { simulateWaits } from '../jobs/waits.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method } from './mutation.ts'

async function hunt(seed: number): Promise<Error | undefined> {
  const { failure } = await simulateWaits(seed, 5_000)
  return failure instanceof Violation && failure.invariant === 'JOB-24' ? failure : undefined
}

export const jobWaitMutations: readonly Mutation[] = [
  {
    name: 'job-wait-loses-events-of-a-replaced-request',
    what: 'the events in the response to a request that a later one has replaced are lost',
    hunt,
    apply() {
      const latest = new Map<string, object>()
      return method(Leaders.prototype, 'send', original => {
        return async function <T>(this: Leaders, ...args: Parameters<Leaders['send']>) {
          const body = args[2](0)
          const { op, watcher } = typeof body === 'string' ? JSON.parse(body) : { op: undefined }
          if (op === 'watch') latest.set(watcher, args)
          const result = await original.apply(this, args)
          const isReplaced = op === 'watch' && latest.get(watcher) !== args
          return (isReplaced ? { ...(result as object), events: [] } : result) as T
        }
      })
    },
  },
]
