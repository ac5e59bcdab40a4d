// Bugs that give clients unauthorized access. They are found by clients that attempt it.

import { AclsImage } from '../../../packages/broker/src/metadata/index.ts'
import { Dispatch } from '../../../packages/broker/src/request/dispatch.ts'
import { SaslSession } from '../../../packages/broker/src/security/authentication/sasl-session.ts'
import {
  Access,
  type AccessRules,
} from '../../../packages/broker/src/security/authorization/access.ts'
import { AccessControl } from '../../../packages/broker/src/security/authorization/access-control.ts'
import { runEndingLogins } from '../../authorization/ending-logins.ts'
import { intrude } from '../../authorization/intruders.ts'
import { getter, type Mutation, method } from './mutation.ts'

async function hunt(seed: number): Promise<Error | undefined> {
  const { violations } = await intrude(seed, 2_000)
  return violations[0]
}

async function huntLogins(seed: number): Promise<Error | undefined> {
  return (await runEndingLogins(seed)).violations[0]
}

export const accessMutations: readonly Mutation[] = [
  {
    name: 'acl-deny-is-ignored',
    what: 'DENY ACLs are ignored when an ALLOW ACL matches',
    hunt,
    apply: () =>
      method(AclsImage.prototype, 'matching', original => {
        return function* (resourceType, name) {
          for (const acl of original.call(this, resourceType, name)) {
            if (acl.permission === 'allow') yield acl
          }
        }
      }),
  },
  {
    name: 'acl-change-is-not-noticed',
    what: 'a broker keeps using stale ACLs after they change',
    hunt,
    apply: () => {
      const first = new WeakMap<AccessControl, AccessRules>()
      return getter(AccessControl.prototype, 'rules', original => {
        return function () {
          const rules = first.get(this) ?? original.call(this)
          if (rules !== undefined && rules.acls.size > 10) first.set(this, rules)
          return rules
        }
      })
    },
  },
  {
    name: 'acl-topic-ids-are-not-looked-up',
    what: 'topics requested by id bypass authorization',
    hunt,
    apply: () => method(Access.prototype, 'topicName', () => () => undefined),
  },
  {
    name: 'acl-forwarded-from-the-broker',
    what: 'the controller authorizes a forwarded request with the broker’s address',
    hunt,
    apply: () =>
      method(Dispatch.prototype, 'handleForwarded', original => {
        return function (frame, context) {
          return original.call(this, frame, { ...context, remoteAddress: '10.9.0.1:1' })
        }
      }),
  },
  {
    name: 'login-outlives-password',
    what: 'open connections keep their access when the user is deleted or the password changes',
    hunt: huntLogins,
    apply: () => method(SaslSession.prototype, 'checkRevoked', () => () => false),
  },
  {
    name: 'login-fetch-outlives-token',
    what: 'a fetch that waits returns records long after the token has expired',
    hunt: huntLogins,
    apply: () => getter(SaslSession.prototype, 'isExpired', () => () => false),
  },
]
