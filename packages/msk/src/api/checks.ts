// Checks shared by several cluster operations. Each throws ApiError if the check fails.

import { ConfigError } from '@klamm/base/env'
import { checkProvision } from '@klamm/cluster/provision-internal'
import { badRequest, quoted } from '../errors.ts'
import { currentVersionOf } from '../model/operations.ts'
import type { ClusterRecord, State } from '../model/state.ts'
import type { Services } from './route.ts'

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
 * Checks that the MSK cluster, as changed by an API request, translates to a valid Klamm cluster
 * specification. This must happen while the request is handled: the specification is applied to the
 * brokers only after the response has been sent, too late to return an error to the caller.
 */
export function checkSpec({ specOf }: Services, state: State, cluster: ClusterRecord): void {
  try {
    checkProvision(specOf(state, cluster))
  } catch (error) {
    throw error instanceof ConfigError ? badRequest(error.message) : error
  }
}
