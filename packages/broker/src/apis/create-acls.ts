// CreateAcls (30, KIP-140). Runs on the active controller. v1 adds pattern types (KIP-290), v2 is
// the first flexible version, and v3 adds user resources.

import { CreateAcls, errorCodes } from '@klamm/protocol'
import { aclOf } from '../metadata/acl-codes.ts'
import { handler } from '../request/handler.ts'
import { requireAuthorizer, unknownCodeMessage } from './acl-errors.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const createAcls = handler({
  schema: CreateAcls,
  versions: [0, 3],
  runsOn: 'controller',
  async handle({ controller }: Needs, { access }, { creations }) {
    requireAuthorizer(access)
    const asked = creations.map(acl => aclOf({ ...acl, patternType: acl.resourcePatternType }, acl))
    const known = asked.filter(acl => acl !== undefined)
    const results = (await controller.run(active => active.createAcls(known))).values()
    return {
      throttleTimeMs: 0,
      results: asked.map(acl => {
        const result = acl === undefined ? undefined : results.next().value
        const { error, message } = result ?? {
          error: 'INVALID_REQUEST',
          message: unknownCodeMessage,
        }
        return { errorCode: errorCodes[error], errorMessage: message ?? null }
      }),
    }
  },
  refuse: ({ creations }, errorCode) => ({
    throttleTimeMs: 0,
    results: creations.map(() => ({ errorCode, errorMessage: null })),
  }),
})
