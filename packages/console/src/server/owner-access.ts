// Without a login, the console of an embedded cluster acts as the cluster's owner (the process that
// started the cluster), and so bypasses ACLs. This check denies that access if the cluster enforces
// ACLs. It has to query a broker: the options show only the static config, but stored users or a
// dynamic config also enable ACLs.

import { once } from 'node:events'
import { Deadline } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import type { CallOptions, UserContext } from './context.ts'
import { ApiError } from './errors.ts'

const maxAgeMs = 2_000

/**
 * How long a request waits for a new check of whether the cluster enforces ACLs, in ms, before it
 * uses the previous result.
 */
const refreshWaitMs = 300

/**
 * Returns a function that throws FORBIDDEN if the cluster enforces ACLs, because a console without
 * a login would bypass them. While no broker responds, the function uses its previous result, so
 * that a user who killed all brokers with the console's fault injection can still restart them.
 */
export function ownerAccessCheck(): (owner: UserContext) => Promise<void> {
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
    else {
      using deadline = new Deadline(owner.clock, refreshWaitMs, 'checking for ACLs')
      await Promise.race([asking, once(deadline.signal, 'abort')])
    }
    if (!isEnforced) return
    const message =
      'the cluster enforces ACLs, but no listener accepts passwords for a login: start it with ' +
      '--users or a SASL listener, or use `klamm console --command-config FILE`'
    throw new ApiError('FORBIDDEN', message)
  }
}
