// Prevents the console from bypassing ACLs by accident. If the `login` option is not set, the
// console has unrestricted access through its `broker` or `cluster`. So the console then refuses
// requests if the cluster enforces ACLs. `login: false` allows the unrestricted access explicitly.
//
// The console asks a broker whether ACLs are enforced. The cluster's start-up options are not
// enough, because a dynamic config or users stored in the cluster can also turn on enforcement.

import { waitAtMost } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { CallOptions, UserContext } from './context.ts'

const maxAgeMs = 2_000

/**
 * How long an HTTP request waits for a broker to report whether ACLs are enforced. After this time,
 * the request proceeds with the last known answer.
 */
const refreshWaitMs = 300

const refusals = {
  cluster:
    'the cluster enforces ACLs, but no listener accepts passwords for a login: start the ' +
    'cluster with --users or a SASL listener, or use `klamm console --command-config FILE`',
  broker:
    "the cluster enforces ACLs, which the console's 'broker' option would bypass: set " +
    "login: false to allow that, or use the 'kafka' and 'login' options with a SASL listener",
}

/**
 * Creates a check that throws FORBIDDEN if the cluster enforces ACLs. The console runs the check
 * before API requests that would otherwise bypass those ACLs.
 *
 * If no broker responds, the check relies on the last answer from a broker. That way, a user who
 * has killed all brokers from the console can still restart them.
 */
export function ownerAccessCheck(
  source: keyof typeof refusals,
): (owner: UserContext) => Promise<void> {
  let isEnforced: boolean | undefined
  const ask = async ({ admin }: UserContext, call: CallOptions): Promise<void> => {
    try {
      await admin.describeAcls({ resourceType: 'cluster' }, call)
      isEnforced = true
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      if (error.code === 'SECURITY_DISABLED') isEnforced = false
      else if (isEnforced === undefined) throw error
    }
  }
  return async owner => {
    const asking = owner.cached('owner access', maxAgeMs, call => ask(owner, call))
    if (isEnforced === undefined) await asking
    else await waitAtMost(asking, owner.clock, refreshWaitMs)
    if (isEnforced) throw new ApiError('FORBIDDEN', refusals[source])
  }
}
