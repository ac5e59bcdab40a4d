// Bugs in the ownership of large buffers.

import { inspect } from 'node:util'
import { BufferOwner, release } from '@klamm/base'
import { ClaimRequests } from '../../../packages/broker/src/jobs/serving/claim-requests.ts'
import { LoggedData } from '../../../packages/broker/src/jobs/serving/logged-data.ts'
import { Page } from '../../../packages/broker/src/jobs/table/core/page.ts'
import { ResponseQueue } from '../../../packages/broker/src/network/response-queue.ts'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { scenarioOf } from '../jobs/scenario.ts'
import { simulateJobs } from '../jobs/simulation.ts'
import { readsWithoutReading } from '../storage/held-buffers.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

/** Looks for a failure with this text in the seeds of the job stores that have large jobs. */
const inJobStores = (text: string) => async (seed: number) => {
  const scenario = scenarioOf(seed)
  if (scenario.dataLength < 1_024) return undefined
  const { failure } = await simulateJobs(scenario)
  return failure && inspect(failure).includes(text) ? failure : undefined
}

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
    name: 'res-leaf-passes-on-used-buffer',
    what: 'a leaf passes its buffer on at a checkpoint, and goes on using it',
    hunt: async seed => (await simulateJobs(scenarioOf(seed))).failure,
    apply: () =>
      method(Page.prototype, 'toStored', original => {
        return function () {
          const stored = original.call(this)
          const { bytes } = this
          this.free()
          this.bytes = bytes
          return stored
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
  {
    name: 'res-job-data-is-never-released',
    what: 'a job store never releases the data that it has read from its log',
    hunt: inJobStores('never released'),
    apply: () => method(LoggedData.prototype, 'release', () => () => {}),
  },
  {
    name: 'res-claim-does-not-retain',
    what: 'the data of a claimed job is released before the response is sent',
    hunt: inJobStores('used after its release'),
    apply: () =>
      method(ClaimRequests.prototype, 'handle', original => {
        return function (request, signal) {
          const owner = Object.assign(new BufferOwner(), { retain() {} })
          return original.call(this, { ...request, owner }, signal)
        }
      }),
  },
]
