// Without a login, the console of an embedded cluster acts as its owner, to whom no ACL applies.
// The options show only the static config. Users in the data directory or a dynamic config also
// turn ACLs on, so the console asks a broker.

import { once } from 'node:events'
import { Deadline } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import type { CallOptions, UserContext } from './context.ts'
import { ApiError } from './errors.ts'

const maxAgeMs = 2_000

/** Once there is an answer, a broker that hangs delays a request by at most this many ms. */
const refreshWaitMs = 300

/** While no broker responds, the last answer applies: a visitor can restart what they killed. */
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
