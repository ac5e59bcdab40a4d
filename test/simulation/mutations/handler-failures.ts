// Bugs in a consumer's retries and dead letters.

import { DeadLetters } from '../../../packages/client/src/consumer/delivery/dead-letters.ts'
import { MessageAttempts } from '../../../packages/client/src/consumer/delivery/message-attempts.ts'
import { runFailingHandlers } from '../handler-failures/failing-handlers.ts'
import { type Mutation, method, together, violationOf } from './mutation.ts'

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
    name: 'cli-attempts-are-per-partition',
    what: 'the failures of earlier messages cost a message its attempts',
    hunt,
    apply: () =>
      together(
        method(MessageAttempts.prototype, 'finished', () => () => {}),
        method(MessageAttempts.prototype, 'failed', original => {
          return function (key, offset) {
            return original.call(this, key, offset === undefined ? undefined : 0)
          }
        }),
      ),
  },
]
