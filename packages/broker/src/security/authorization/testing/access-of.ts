// Builds an `Access` object from a list of ACLs, for tests of code that checks authorization.

import { type Acl, imageFromSnapshot } from '../../../metadata/index.ts'
import { Access } from '../access.ts'
import type { AclPolicy } from '../authorizer.ts'

/** An ACL for Alice. By default it allows all operations. */
export function aliceMay(acl: Partial<Acl> & Pick<Acl, 'resourceType' | 'resourceName'>): Acl {
  return {
    patternType: 'literal',
    principal: 'User:alice',
    host: '*',
    operation: 'all',
    permission: 'allow',
    ...acl,
  }
}

/** Alice's access, with these ACLs and no others. */
export function accessOf(
  acls: readonly Acl[],
  { topicNames = new Map(), policy }: Options = {},
): Access {
  const records = acls.map(acl => ({ kind: 'acl', ...acl }) as const)
  const image = imageFromSnapshot(records, { offset: 0, epoch: 0 })
  const rules = {
    acls: image.acls,
    policy: { superUsers: new Set<string>(), allowsWithoutAcl: false, ...policy },
  }
  const asker = { principal: 'User:alice', host: '10.0.0.1' }
  return new Access(asker, { rules, topicName: id => topicNames.get(id), onCached: () => {} })
}

interface Options {
  readonly topicNames?: ReadonlyMap<string, string>
  readonly policy?: Partial<AclPolicy>
}
