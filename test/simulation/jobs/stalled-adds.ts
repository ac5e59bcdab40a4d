// Stands in for a client that stops in the middle of `add`.

import type { Queue } from '@klamm/client'
import { queueLink } from '../../../packages/client/src/queue/definitions/definitions.ts'

/** Holds back the queue's adds after their ids were checked, until the result is called. */
export function stallAdds(queue: Queue): () => void {
  const { operations } = queue[queueLink].store('')
  const enqueue = operations.enqueue.bind(operations)
  const held: (() => void)[] = []
  operations.enqueue = (...args) => {
    if (args[1].op === 'add') held.push(() => enqueue(...args))
    else enqueue(...args)
  }
  return () => {
    operations.enqueue = enqueue
    for (const send of held) send()
  }
}
