// The kind of Klamm's own queues, which follow the rules in this folder without an exception.

import type { QueueKind } from '../state/adapters.ts'
import type { Store } from '../state/store.ts'

export const klammQueue: QueueKind<Store> = {
  hasOwnWorkers: false,
  compactOf: () => undefined,
  readCompact: () => undefined,
  isIdTaken: () => false,
  rulesWhenAdded: rules => rules,
  rulesWhenWaiting: rules => rules,
  countPriority() {},
  apply: () => undefined,
  remove: () => undefined,
  retry: () => undefined,
  answer: () => undefined,
  respond: (_store, results) => results,
  summarize: (_store, summary) => summary,
  describe: (_store, _job, _parts, described) => described,
  // The message was meant for a queue of another kind, whose name this one has taken.
  receive() {},
  bounce() {},
  runTimer() {},
  clockWentBack() {},
  resetCounts() {},
}
