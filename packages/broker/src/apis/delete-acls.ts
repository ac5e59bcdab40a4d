// DeleteAcls (31, KIP-140): deletes the ACLs that match filters. Runs on the active controller. v1
// adds pattern types (KIP-290), v2 is the first flexible version, and v3 adds user resources.

import { DeleteAcls, type DeleteAclsResponse, errorCodes } from '@klamm/protocol'
import { aclCodes, aclFilterOf } from '../metadata/acl-codes.ts'
import type { Acl } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { requireAuthorizer, unknownCodeMessage } from './acl-errors.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const deleteAcls = handler({
  schema: DeleteAcls,
  versions: [0, 3],
  runsOn: 'controller',
  // Not safe to retry: a repeated request would report that no ACLs matched.
  isIdempotent: false,
  async handle({ controller }: Needs, { access }, request) {
    requireAuthorizer(access)
    const filters = request.filters.map(aclFilterOf)
    const known = filters.filter(filter => filter !== undefined)
    const results = (await controller.run(active => active.deleteAcls(known))).values()
    return {
      throttleTimeMs: 0,
      filterResults: filters.map(filter => {
        const result = filter === undefined ? undefined : results.next().value
        if (result === undefined) return refused(errorCodes.INVALID_REQUEST, unknownCodeMessage)
        const { error, message, acls } = result
        return { ...refused(errorCodes[error], message), matchingAcls: acls.map(deletedAcl) }
      }),
    }
  },
  refuse: ({ filters }, errorCode) => ({
    throttleTimeMs: 0,
    filterResults: filters.map(() => refused(errorCode)),
  }),
})

function deletedAcl(acl: Acl): DeleteAclsResponse['filterResults'][number]['matchingAcls'][number] {
  const { resourceName, principal, host } = acl
  const names = { resourceName, principal, host }
  return { errorCode: errorCodes.NONE, errorMessage: null, ...names, ...aclCodes(acl) }
}

function refused(errorCode: number, errorMessage?: string) {
  return { errorCode, errorMessage: errorMessage ?? null, matchingAcls: [] }
}
