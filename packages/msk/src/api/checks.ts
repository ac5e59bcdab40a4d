// Checks shared by several cluster operations. Each throws ApiError if the check fails.

import { ConfigError } from '@klamm/base/env'
import { checkProvision } from '@klamm/provision'
import { badRequest, quoted } from '../errors.ts'
import { checkExpress } from '../model/express.ts'
import { activeOperation, currentVersionOf } from '../model/operations.ts'
import type { ClusterRecord, State } from '../model/state.ts'
import { checkAsMsk } from '../model/strict.ts'
import { type Labels, unsupportedIn } from '../model/unsupported.ts'
import type { RequestContext, Services } from './route.ts'

/** The states in which a cluster has brokers. */
export const runningStates = ['ACTIVE', 'UPDATING', 'REBOOTING_BROKER', 'HEALING']

export function checkState(
  { clusters }: Services,
  cluster: ClusterRecord,
  allowed: readonly string[],
): void {
  const { state } = clusters.describe(cluster)
  if (allowed.includes(state)) return
  const hint = state === 'FAILED' || state === 'DELETING' ? '' : '; wait until it is ACTIVE'
  throw badRequest(`cluster ${cluster.name} is ${state}${hint}`)
}

export function checkVersion(cluster: ClusterRecord, given: string): void {
  const current = currentVersionOf(cluster)
  if (given === current) return
  throw badRequest(
    `currentVersion must be ${current}, the version of the cluster, got ${quoted(given)}`,
    'currentVersion',
  )
}

/**
 * Checks the operation that a request has just begun. This must happen while the request is
 * handled: the cluster's specification is applied to the brokers only after the response has been
 * sent, too late to return an error to the caller.
 */
export function checkOperation(call: RequestContext, state: State, cluster: ClusterRecord): void {
  const { type, target = {} } = activeOperation(cluster) ?? {}
  const changed = type === 'CREATE' ? { ...cluster.settings, kmsKeyId: cluster.kmsKeyId } : target
  checkExpress(cluster)
  if (call.strict) checkAsMsk(cluster, call.nowMs)
  const spec = call.specOf(state, cluster)
  try {
    checkProvision(spec)
  } catch (error) {
    throw error instanceof ConfigError ? badRequest(error.message) : error
  }
  checkUnsupported(call, cluster.name, changed)
  const { config = {} } = spec
  const isClosed = /^false$/i.test(`${config['allow.everyone.if.no.acl.found']}`)
  const mayHaveClosed = 'configurationInfo' in changed || 'clientAuthentication' in changed
  if (!isClosed || !mayHaveClosed || 'super.users' in config) return
  call.log.warn(
    'allow.everyone.if.no.acl.found is false and there is no admin, so only an existing ACL can ' +
      'let a user create ACLs; start the server with --admin USER (admins)',
    { cluster: cluster.name },
  )
}

/** Refuses settings that would have no effect, or warns of them if the server stores them. */
export function checkUnsupported(call: Services, resource: string, settings: Labels): void {
  for (const { parameter, problem } of unsupportedIn(settings)) {
    if (!call.storeUnsupported) {
      const advice = 'to store it without effect, start the server with --store-unsupported'
      throw badRequest(`${problem}; ${advice} (storeUnsupported)`, parameter)
    }
    call.log.warn('a setting is stored and described, but has no effect', { resource, problem })
  }
}
