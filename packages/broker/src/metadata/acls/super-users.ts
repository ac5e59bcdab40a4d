// Kafka's `super.users`: principals that bypass all ACLs.

import type { BrokerLayers } from '../../config/effective.ts'

/**
 * Parses `User:alice;User:bob`. Super users from the static config always remain, so a dynamic
 * change cannot lock them out.
 */
export function superUsersIn({ brokerDefault, static: atStart }: BrokerLayers): string[] {
  return [brokerDefault, atStart]
    .flatMap(layer => (layer.get('super.users') ?? '').split(';'))
    .map(user => user.trim())
    .filter(user => user !== '')
}
