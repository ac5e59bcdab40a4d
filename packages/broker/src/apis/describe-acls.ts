// DescribeAcls (29, KIP-140): lists the ACLs that match a filter. v1 adds pattern types (KIP-290),
// v2 is the first flexible version, and v3 adds user resources.

import { DescribeAcls, type DescribeAclsResponse, errorCodes, KafkaError } from '@klamm/protocol'
import { aclCodes, aclFilterOf } from '../metadata/acl-codes.ts'
import { type Acl, isAclMatching } from '../metadata/index.ts'
import { emptyResponse, handler } from '../request/handler.ts'
import { requireAuthorizer, unknownCodeMessage } from './acl-errors.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata'>
type Resource = DescribeAclsResponse['resources'][number]

export const describeAcls = handler({
  schema: DescribeAcls,
  versions: [0, 3],
  readsMetadata: true,
  handle({ metadata }: Needs, { access }, request) {
    requireAuthorizer(access)
    const filter = aclFilterOf(request)
    if (filter === undefined) throw new KafkaError('INVALID_REQUEST', unknownCodeMessage)
    const found = metadata.image.acls.all().filter(acl => isAclMatching(filter, acl))
    return { ...emptyResponse(DescribeAcls, errorCodes.NONE), resources: byResource(found) }
  },
})

/** Groups ACLs by resource pattern. The input must already be sorted by resource pattern. */
function byResource(acls: readonly Acl[]): Resource[] {
  const resources: (Resource & { readonly acls: Resource['acls'][number][] })[] = []
  for (const acl of acls) {
    const { resourceName, principal, host } = acl
    const { resourceType, patternType, operation, permissionType } = aclCodes(acl)
    let last = resources.at(-1)
    const isSame =
      last?.resourceType === resourceType &&
      last.patternType === patternType &&
      last.resourceName === resourceName
    if (last === undefined || !isSame) {
      last = { resourceType, resourceName, patternType, acls: [] }
      resources.push(last)
    }
    last.acls.push({ principal, host, operation, permissionType })
  }
  return resources
}
