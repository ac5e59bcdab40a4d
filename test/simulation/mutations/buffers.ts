// Bugs in the ownership of large buffers.

import { BufferOwner, release } from '@klamm/base'
import { ResponseQueue } from '../../../packages/broker/src/network/response-queue.ts'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { readsWithoutReading } from '../storage/held-buffers.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

export const bufferMutations: readonly Mutation[] = [
  {
    name: 'res-owner-never-releases',
    what: 'the records of responses and pushes are never released',
    apply: () => method(BufferOwner.prototype, Symbol.dispose, () => () => {}),
  },
  {
    name: 'res-closed-connection-keeps-buffers',
    what: 'the responses that wait on a closed connection are never released',
    hunt: seed => readsWithoutReading(seed).then(() => undefined, violationOf),
    apply: () =>
      method(ResponseQueue.prototype, 'discard', original => {
        return function () {
          original.call(this)
          return []
        }
      }),
  },
  {
    name: 'res-log-does-not-retain',
    what: 'a log keeps an appended batch without a reference to its buffer',
    apply: () =>
      method(StoredLog.prototype, 'append', original => {
        return function (batch, header) {
          original.call(this, batch, header)
          release(batch)
        }
      }),
  },
]
