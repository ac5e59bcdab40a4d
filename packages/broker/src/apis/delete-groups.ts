// DeleteGroups (42): deletes empty groups, together with their committed offsets or, for share
// groups, their delivery state. v1 changes the throttling behavior, and v2 is the first flexible
// version.

import { DeleteGroups, errorCodes } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { failureOf } from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'groups'> & {
  readonly shareGroups: Pick<BrokerServices['shareGroups'], 'delete'>
}

export const deleteGroups = handler({
  schema: DeleteGroups,
  versions: [0, 2],
  async handle({ groups, shareGroups }: Needs, context, request) {
    // Duplicates are removed, because results are keyed by group id.
    const groupIds = [...new Set(request.groupsNames)]
    const deleted = await groups.deleteGroups(groupIds, context.signal)
    const results = await Promise.all(
      deleted.map(async ({ groupId, error, isShareGroup }) => {
        if (!isShareGroup) return { groupId, errorCode: errorCodes[error] }
        const failure = await shareGroups.delete(groupId, context.signal).catch(failureOf)
        return { groupId, errorCode: errorCodes[failure?.error ?? 'NONE'] }
      }),
    )
    return { throttleTimeMs: 0, results }
  },
  refuse: (request, errorCode) => ({
    throttleTimeMs: 0,
    results: [...new Set(request.groupsNames)].map(groupId => ({
      groupId,
      errorCode,
    })),
  }),
})
