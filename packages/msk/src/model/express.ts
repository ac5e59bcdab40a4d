// Express brokers run like standard ones here, but users cannot size their storage.

import { badRequest } from '../errors.ts'
import { activeOperation, desiredSettings } from './operations.ts'
import type { ClusterRecord } from './state.ts'

export function isExpress({ instanceType }: { readonly instanceType: string }): boolean {
  return instanceType.startsWith('express.')
}

export function managedStorage(parameter: string): Error {
  return badRequest(`${parameter}: the service manages the storage of Express brokers`, parameter)
}

/** Checks the cluster's active operation. Throws ApiError. */
export function checkExpress(cluster: ClusterRecord): void {
  const { settings, zoneIds, rebalancing } = cluster
  if (isExpress(settings) !== isExpress(desiredSettings(cluster))) {
    const problem = 'targetInstanceType cannot change between standard and Express brokers'
    throw badRequest(problem, 'targetInstanceType')
  }
  if (!isExpress(settings)) {
    if (rebalancing) throw badRequest('rebalancing needs Express brokers', 'rebalancing')
    return
  }
  if (zoneIds.length !== 3) {
    const problem = `clientSubnets must have three entries for Express brokers, got ${zoneIds.length}`
    throw badRequest(problem, 'clientSubnets')
  }
  if (desiredSettings(cluster).storageMode) throw managedStorage('storageMode')
  if (activeOperation(cluster)?.type.endsWith('_STORAGE')) throw managedStorage('volumeSizeGB')
}
