// What Amazon MSK refuses although Klamm could do it. A strict server refuses it too, so that a
// test shows the mistake. The rules are from MSK's developer guide and API reference, and from its
// error messages as users have reported them. Programs match those messages, so they are MSK's.

import { badRequest } from '../errors.ts'
import { isoTime } from '../time.ts'
import { regionOf } from './arns.ts'
import { activeOperation, desiredSettings } from './operations.ts'
import { listenersOf, type Settings } from './settings.ts'
import type { ClusterRecord } from './state.ts'

const minGrowthGiB = 10
const storageCooldownMs = 6 * 3_600_000

const withoutThroughput = /^kafka\.(?:t3\.small|m5\.(?:2?x)?large|m7g\.x?large)$/

/** Checks the cluster's active operation. Throws ApiError. */
export function checkAsMsk(cluster: ClusterRecord, nowMs: number): void {
  const { type, target = {} } = activeOperation(cluster) ?? {}
  const [before, after] = [cluster.settings, desiredSettings(cluster)]
  const isNew = type === 'CREATE'
  if (isNew) checkZones(cluster)
  if (isNew || target.provisionedThroughput || target.instanceType) checkThroughput(after)
  if (isNew || type === 'UPDATE_SECURITY') checkSasl(after, cluster.inCluster)
  if (type === 'UPDATE_SECURITY' && securityOf(before) === securityOf(after)) {
    throw noUpdates('security setting')
  }
  if (target.volumeSize !== undefined) checkStorage(cluster, after, nowMs)
  if (after.storageMode === 'TIERED' && after.instanceType === 'kafka.t3.small') {
    throw badRequest('storageMode TIERED is not available on kafka.t3.small', 'storageMode')
  }
}

export function checkOneConnectivitySetting(given: object): void {
  const names = Object.keys(given)
  if (names.length <= 1) return
  const problem = "You can't update multiple connectivity settings in the same request"
  throw badRequest(`${problem}, got ${names.join(' and ')}`, 'connectivityInfo')
}

function checkZones({ arn, zoneIds }: ClusterRecord): void {
  if (regionOf(arn) !== 'us-west-1' || zoneIds.length === 2) return
  throw badRequest('clientSubnets must have two entries in us-west-1, got three', 'clientSubnets')
}

function checkThroughput({ provisionedThroughput, instanceType, volumeSize }: Settings): void {
  if (provisionedThroughput?.enabled !== true) return
  if (!withoutThroughput.test(instanceType) && volumeSize >= 10) return
  const rule = 'needs at least kafka.m5.4xlarge or kafka.m7g.2xlarge, and a volume of 10 GiB'
  const message = `provisionedThroughput ${rule}, got ${instanceType} with ${volumeSize} GiB`
  throw badRequest(message, 'provisionedThroughput')
}

function checkSasl(settings: Settings, inCluster: boolean): void {
  const listeners = listenersOf(settings)
  if (!listeners.includes('SCRAM') && !listeners.includes('IAM')) return
  if (!inCluster) throw badRequest('inCluster must be true for SASL, got false', 'inCluster')
  if (settings.clientBroker === 'TLS' || listeners.includes('PLAINTEXT')) return
  const rule = "must be TLS for SASL unless unauthenticated access is enabled, got 'TLS_PLAINTEXT'"
  throw badRequest(`clientBroker ${rule}`, 'clientBroker')
}

/**
 * The effect of the security settings, in which a method that is off equals one that is omitted.
 */
function securityOf(settings: Settings): string {
  return [settings.clientBroker, ...listenersOf(settings)].join()
}

function checkStorage(
  { settings, operations }: ClusterRecord,
  after: Settings,
  nowMs: number,
): void {
  const growth = after.volumeSize - settings.volumeSize
  if (growth === 0) {
    if (throughputOf(settings) === throughputOf(after)) throw noUpdates('EBS volumes')
    return
  }
  if (growth < minGrowthGiB) {
    const rule = `To update storage, you must increase it by at least ${minGrowthGiB} GiB.`
    throw badRequest(`${rule} The current size is ${settings.volumeSize} GiB.`, 'volumeSizeGB')
  }
  const last = operations.findLast(
    ({ state, source, target }) => state === 'complete' && source.volumeSize !== target.volumeSize,
  )
  if (last?.endedMs === undefined || nowMs >= last.endedMs + storageCooldownMs) return
  const earliest = isoTime(last.endedMs + storageCooldownMs)
  const rule = 'storage can be increased only once in six hours'
  throw badRequest(`${rule}; try again after ${earliest}`, 'volumeSizeGB')
}

function throughputOf({ provisionedThroughput: given }: Settings): number | undefined {
  return given?.enabled === true ? given.volumeThroughput : undefined
}

function noUpdates(what: string) {
  const problem = `The request does not include any updates to the ${what} of the cluster.`
  return badRequest(`${problem} Verify the request, then try again.`)
}
