// Errors shared by the ACL APIs.

import { type ErrorName, KafkaError } from '@klamm/protocol'
import type { Access } from '../security/authorization/access.ts'

/**
 * Throws SECURITY_DISABLED if there is no authorizer, as Kafka does: unenforced ACLs would give a
 * false sense of security.
 */
export function requireAuthorizer({ isEnforced }: Access): void {
  if (isEnforced) return
  const error: ErrorName = 'SECURITY_DISABLED'
  throw new KafkaError(error, 'No Authorizer is configured on the broker.')
}

export const unknownCodeMessage =
  'Unknown resource type, pattern type, operation or permission type.'
