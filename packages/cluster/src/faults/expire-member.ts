// Removes members from a group, as its coordinator does when their sessions time out.

import { ConfigError } from '@klamm/base/env'
import type { Admin } from '@klamm/client'
import { checkedOptions, checkText } from './checks.ts'

/** The members of a group that `Faults.expireMember` removes. */
export interface MemberExpiry {
  /** A classic group, a consumer group (KIP-848) or a share group. */
  readonly groupId: string
  /** Only the member with this id. */
  readonly memberId?: string | undefined
  /** Only the members with this client id. */
  readonly clientId?: string | undefined
}

interface Member {
  readonly memberId: string
  readonly clientId: string
}

/** How many members an error message lists. */
const maxListed = 10

export function checkExpiry(expiry: MemberExpiry): void {
  const options = checkedOptions('faults.expireMember()', expiry, [
    'groupId',
    'memberId',
    'clientId',
  ])
  for (const name of new Set(['groupId', ...Object.keys(options)])) checkText(name, options[name])
}

/** Resolves with the ids of the removed members. Throws ConfigError if no member matches. */
export async function expireMember(admin: Admin, expiry: MemberExpiry): Promise<string[]> {
  const { groupId } = expiry
  const { members, isShareGroup } = await membersOf(admin, groupId)
  const expired = members
    .filter(({ memberId }) => (expiry.memberId ?? memberId) === memberId)
    .filter(({ clientId }) => (expiry.clientId ?? clientId) === clientId)
    .map(({ memberId }) => ({ memberId }))
  if (expired.length === 0) {
    throw new ConfigError(`cannot expire ${JSON.stringify(expiry)}: ${describe(members)}`)
  }
  if (isShareGroup)
    for (const each of expired) await admin.removeShareMember(groupId, each.memberId)
  else
    await admin.removeMembers({ groupId, members: expired, reason: 'expired by fault injection' })
  return expired.map(({ memberId }) => memberId)
}

async function membersOf(admin: Admin, groupId: string) {
  const unlessNotFound = (error: { readonly code?: string }): never[] => {
    if (error.code === 'GROUP_ID_NOT_FOUND') return []
    throw error
  }
  const [group] = await admin.describeGroups([groupId]).catch(unlessNotFound)
  if (group !== undefined && group.members.length > 0) {
    return { members: group.members as readonly Member[], isShareGroup: false }
  }
  const [shareGroup] = await admin.describeShareGroups([groupId]).catch(unlessNotFound)
  return { members: shareGroup?.members ?? [], isShareGroup: true }
}

function describe(members: readonly Member[]): string {
  if (members.length === 0) {
    return (
      'the group has no members; wait until the consumer has joined. ' +
      "A job queue's workers join no group: use cutClients() for them"
    )
  }
  const listed = members
    .slice(0, maxListed)
    .map(({ memberId, clientId }) => `'${memberId}' with clientId '${clientId}'`)
  return `the group has ${members.length} other member(s): ${listed.join(', ')}`
}
