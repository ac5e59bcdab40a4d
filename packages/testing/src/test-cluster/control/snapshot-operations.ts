// The operations that save the cluster's state and go back to it.

import { ApiError } from '@klamm/cluster/http/json-api'
import { z } from 'zod'
import { action, type Call, nothing, type Operation, operation } from './operation.ts'

function resettable({ helpers: { reset, snapshot } }: Call) {
  if (reset !== undefined && snapshot !== undefined) return { reset, snapshot }
  throw new ApiError(
    'CONFLICT',
    'the cluster of klamm up has no snapshots or reset: use klamm test',
  )
}

const createSnapshot = operation({
  name: 'createSnapshot',
  method: 'post',
  path: '/snapshots',
  summary: 'Saves the state of the cluster. No group may have members, and no transaction be open.',
  body: nothing,
  result: z.object({ id: z.int() }),
  run: async call => ({ id: call.session.keepSnapshot(await resettable(call).snapshot()) }),
})

const deleteSnapshot = action({
  name: 'deleteSnapshot',
  method: 'delete',
  path: '/snapshots/{id}',
  summary: 'Frees the memory of a snapshot.',
  body: nothing,
  run: ({ session, id }) => session.dropSnapshot(id),
})

const reset = action({
  name: 'reset',
  method: 'post',
  path: '/reset',
  summary: 'Puts the cluster back to an earlier state on the same ports, without any faults.',
  body: z.strictObject({
    snapshotId: z.int().optional().describe('Default: the state in which the cluster started.'),
  }),
  run(call, { snapshotId }) {
    const { session } = call
    const snapshot = snapshotId === undefined ? undefined : session.snapshot(snapshotId)
    return session.alone('a reset', () => resettable(call).reset(snapshot))
  },
})

export const snapshotOperations: readonly Operation[] = [createSnapshot, deleteSnapshot, reset]
