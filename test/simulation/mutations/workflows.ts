// Bugs in what surrounds the steps. The generated operator looks for them.

import { klammQueue } from '../../../packages/broker/src/jobs/rules/klamm-queue.ts'
import { findJob } from '../../../packages/broker/src/jobs/state/ids.ts'
import {
  deleteDetail,
  type Extras,
  extrasOf,
  saveJob,
} from '../../../packages/broker/src/jobs/state/job.ts'
import { detailKey } from '../../../packages/broker/src/jobs/state/keys.ts'
import { JobReports } from '../../../packages/client/src/queue/output/job-reports.ts'
import { OutputReplay } from '../../../packages/client/src/queue/output/output-replay.ts'
import { LimiterSlots } from '../../../packages/client/src/queue/steps/limiter-slots.ts'
import type { Mode } from '../steps/modes.ts'
import { simulateOperator } from '../steps/operator.ts'
import { type Mutation, method, type Undo, violationOf } from './mutation.ts'
import { invokeAnew } from './sagas.ts'

function bug(name: string, what: string, apply: () => Undo, mode?: Mode): Mutation {
  const hunt = (seed: number) => simulateOperator(seed, mode).then(() => undefined, violationOf)
  return { name: `workflow-${name}`, what, apply, hunt }
}

/** Jobs are stored with these fields. */
function storing(fields: Extras): () => Undo {
  return () =>
    method(klammQueue, 'compactOf', original => (extras, addedAt) => {
      Object.assign(extras, fields)
      return original(extras, addedAt)
    })
}

export const workflowMutations: readonly Mutation[] = [
  bug(
    'version-changes',
    "a newer worker's step raises job.version",
    storing({ ownVersion: undefined }),
  ),
  bug('limiter-hangs', 'the steps of a failed run keep the slots of a shared limiter', () =>
    method(LimiterSlots.prototype, 'close', () => () => undefined),
  ),
  bug('child-runs-twice', 'a redrive of a parent and its child adds a second child', invokeAnew),
  bug(
    'ignores-compensation',
    'a redrive goes on after a compensation',
    storing({ compensated: false }),
  ),
  bug('loses-signals', 'a retry deletes the unread signals', () =>
    method(klammQueue, 'retry', original => (store, job) => {
      for (const [key] of store.rows.under(detailKey(job.number, 'signal', '')))
        deleteDetail(store.rows, job, key)
      return original(store, job)
    }),
  ),
  bug('later-signal-wins', 'early signals of different names have no order', () =>
    method(klammQueue, 'apply', original => (store, operation) => {
      const isSecond = operation.op === 'signal' && operation.name.endsWith('approve')
      const job = isSecond ? findJob(store, operation.id) : undefined
      if (job?.extras?.signals) {
        extrasOf(job).signals = job.extras.signals - 1
        saveJob(store, job)
      }
      return original(store, operation)
    }),
  ),
  bug('repeats-log', 'a replay repeats the lines of job.log', () =>
    method(JobReports.prototype, 'log', original => {
      return function (text, place) {
        return original.call(this, text, place && { ...place, step: 'new' })
      }
    }),
  ),
  bug('progress-falls', 'a replay reports earlier progress again', () =>
    method(JobReports.prototype, 'takesProgress', () => () => true),
  ),
  bug(
    'drops-equal-output',
    "a socket's value is dropped if an earlier step had an equal one",
    () =>
      method(OutputReplay.prototype, 'take', original => {
        return function (call) {
          return original.call(this, { ...call, place: { ...call.place, isBeside: false } })
        }
      }),
    'unmarked',
  ),
  bug('spares-children', 'a cancellation does not reach the invoked jobs', () =>
    method(klammQueue, 'apply', original => (store, operation) => {
      if (operation.op === 'cancel') Object.assign(operation, { children: undefined })
      return original(store, operation)
    }),
  ),
]
