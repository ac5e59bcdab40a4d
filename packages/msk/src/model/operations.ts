// The life cycle of clusters and their operations. These functions modify the given cluster record
// in place.

import type { Random } from '@klamm/base'
import { maxOperations } from '../limits.ts'
import { clusterResourceArn, newUuid } from './arns.ts'
import type { Settings } from './settings.ts'
import type { ClusterRecord, OperationRecord } from './state.ts'

export type Change = Pick<OperationRecord, 'type' | 'target' | 'rebootBrokerId' | 'isAutomatic'>

export function activeOperation(cluster: ClusterRecord): OperationRecord | undefined {
  const last = cluster.operations.at(-1)
  return last?.state === 'pending' || last?.state === 'running' ? last : undefined
}

/** The cluster's settings as they will be once the active operation has completed. */
export function desiredSettings(cluster: ClusterRecord): Settings {
  return { ...cluster.settings, ...activeOperation(cluster)?.target } as Settings
}

/**
 * Returns the cluster's state as the MSK API reports it. `isHealthy` is true if all brokers are
 * running with the stored settings.
 */
export function stateOf(cluster: ClusterRecord, isHealthy: boolean): string {
  if (cluster.phase !== 'ACTIVE') return cluster.phase
  const operation = activeOperation(cluster)
  if (operation === undefined) return isHealthy ? 'ACTIVE' : 'HEALING'
  return operation.rebootBrokerId === undefined ? 'UPDATING' : 'REBOOTING_BROKER'
}

/** The cluster's `currentVersion`: a string that is opaque to clients and unique to the cluster. */
export function currentVersionOf({ id, version }: ClusterRecord): string {
  return `K${id.toUpperCase()}${`${version}`.padStart(5, '0')}`
}

export function beginOperation(
  cluster: ClusterRecord,
  change: Change,
  nowMs: number,
  random: Random,
): OperationRecord {
  const changed = Object.entries(cluster.settings).filter(([name]) => name in change.target)
  const operation: OperationRecord = {
    ...change,
    arn: clusterResourceArn('cluster-operation', cluster.arn, newUuid(random)),
    sequence: (cluster.operations.at(-1)?.sequence ?? 0) + 1,
    state: 'pending',
    createdMs: nowMs,
    source: Object.fromEntries(changed),
  }
  cluster.operations = [...cluster.operations, operation].slice(-maxOperations)
  return operation
}

/**
 * Completes the active operation, or marks it as failed if `error` is given. The cluster's
 * settings, version and state are updated in the same step, because Terraform reads them as soon as
 * the operation has ended.
 */
export function endOperation(cluster: ClusterRecord, nowMs: number, error?: string): void {
  const operation = activeOperation(cluster)
  if (operation === undefined) return
  if (error === undefined) cluster.settings = desiredSettings(cluster)
  operation.state = error === undefined ? 'complete' : 'failed'
  operation.endedMs = nowMs
  operation.error = error
  cluster.version += 1
  if (cluster.phase === 'CREATING') cluster.phase = error === undefined ? 'ACTIVE' : 'FAILED'
}

/** Replaces the broker list in the cluster's record with the brokers that are running now. */
export function setBrokers(
  cluster: ClusterRecord,
  running: readonly { readonly brokerId: number; readonly zone: string }[],
  nowMs: number,
): void {
  const known = new Map(cluster.brokers.map(broker => [broker.brokerId, broker]))
  cluster.brokers = running.map(({ brokerId, zone }) => {
    return known.get(brokerId) ?? { brokerId, zone, addedMs: nowMs }
  })
  cluster.highestBrokerId = Math.max(cluster.highestBrokerId, ...running.map(each => each.brokerId))
}
