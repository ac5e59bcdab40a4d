// Bugs in a consumer's retries and dead letters.

import { DeadLetters } from '../../../packages/client/src/consumer/delivery/dead-letters.ts'
import { HandlerFailures } from '../../../packages/client/src/consumer/delivery/handler-failures.ts'
import { runFailingHandlers } from '../handler-failures/failing-handlers.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

const hunt = (seed: number) => runFailingHandlers(seed).then(() => undefined, violationOf)

export const handlerFailureMutations: readonly Mutation[] = [
  {
    name: 'cli-dead-letter-is-not-awaited',
    what: 'the consumer continues after a failed message before its dead letter is stored',
    hunt,
    apply: () =>
      method(DeadLetters.prototype, 'write', original => {
        return async function (...args) {
          original.apply(this, args).catch(() => {})
        }
      }),
  },
  {
    name: 'cli-batch-failure-counts-for-first',
    what: 'the failure of a batch costs its first message an attempt',
    hunt,
    apply: () =>
      method(HandlerFailures.prototype, 'handle', original => {
        return function (partition, messages, error) {
          return original.call(this, partition, messages.slice(0, 1), error)
        }
      }),
  },
]
