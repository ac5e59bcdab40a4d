// Bugs of changing a job that waits in the schedule topic.

import { InboxFeed } from '../../../packages/broker/src/jobs/inbox/inbox-feed.ts'
import { Inbox } from '../../../packages/broker/src/schedule/inbox.ts'
import { programOf } from '../admission/program.ts'
import { compareWays, variantsOf } from '../admission/simulation.ts'
import { simulateInbox } from '../jobs/inbox.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method } from './mutation.ts'

async function huntInInbox(seed: number): Promise<Error | undefined> {
  const { failure } = await simulateInbox(seed, 5_000)
  return failure instanceof Violation && failure.invariant === 'JOB-31' ? failure : undefined
}

export const scheduledJobMutations: readonly Mutation[] = [
  {
    name: 'inbox-not-awaited',
    what: 'a store answers before it has the committed jobs of `Q.later`',
    hunt: huntInInbox,
    apply: () => method(Inbox.prototype, 'whenMoved', () => () => Promise.resolve(true)),
  },
  {
    name: 'inbox-owns-windows',
    what: '`Q.later` decides about duplicates without its store',
    hunt: async seed =>
      (await compareWays(programOf(seed, 40), variantsOf('later-headers/1'))).failure,
    apply: () => method(Inbox.prototype, 'usesOf', () => async keys => keys.map(() => 'reserved')),
  },
  {
    name: 'inbox-tombstone-lost',
    what: 'a tombstone in `Q.later` does not cancel the job that has moved into the store',
    hunt: huntInInbox,
    apply: () =>
      method(InboxFeed.prototype, 'deliver', original => {
        return function (this: InboxFeed, offset, records, signal) {
          return original.call(
            this,
            offset,
            records.filter(each => each.partition !== undefined),
            signal,
          )
        }
      }),
  },
]
