// The history of a cluster's operations, newest first.

import { notFound } from '../errors.ts'
import { type ClusterRecord, clusterOf, type OperationRecord } from '../model/state.ts'
import { isoTime } from '../time.ts'
import { descending, pageOf } from './paging.ts'
import type { RequestContext, Routes } from './route.ts'

type View = (cluster: ClusterRecord, operation: OperationRecord) => object

const stateNames = { running: 'IN_PROGRESS', complete: 'COMPLETE', failed: 'FAILED' } as const

const viewV1: View = (cluster, operation) => ({
  ...commonOf(cluster, operation),
  ...changesOf(operation),
  creationTime: isoTime(operation.createdMs),
  errorInfo: errorOf(operation),
})

const summaryV2: View = (cluster, operation) => ({
  ...commonOf(cluster, operation),
  clusterType: 'PROVISIONED',
  startTime: isoTime(operation.createdMs),
})

const viewV2: View = (cluster, operation) => ({
  ...summaryV2(cluster, operation),
  provisioned: changesOf(operation),
  errorInfo: errorOf(operation),
})

export const operationRoutes: Routes = {
  DescribeClusterOperation: ['GET /v1/operations/:arn', call => describe(call, viewV1)],
  DescribeClusterOperationV2: ['GET /api/v2/operations/:arn', call => describe(call, viewV2)],
  ListClusterOperations: ['GET /v1/clusters/:arn/operations', call => list(call, viewV1)],
  ListClusterOperationsV2: ['GET /api/v2/clusters/:arn/operations', call => list(call, summaryV2)],
}

function describe({ store, arn }: RequestContext, view: View) {
  for (const cluster of store.state.clusters) {
    const operation = cluster.operations.find(each => each.arn === arn)
    if (operation !== undefined) return { clusterOperationInfo: view(cluster, operation) }
  }
  throw notFound('operation', arn, 'clusterOperationArn')
}

function list({ store, arn, query }: RequestContext, view: View) {
  const cluster = clusterOf(store.state, arn)
  const { items, nextToken } = pageOf(cluster.operations, each => descending(each.sequence), query)
  return { clusterOperationInfoList: items.map(each => view(cluster, each)), nextToken }
}

function commonOf(cluster: ClusterRecord, { arn, type, state, endedMs }: OperationRecord) {
  const prefix = type === 'CREATE' ? 'CREATE' : 'UPDATE'
  return {
    clusterArn: cluster.arn,
    operationArn: arn,
    operationType: type,
    operationState: state === 'pending' ? 'PENDING' : `${prefix}_${stateNames[state]}`,
    endTime: isoTime(endedMs),
  }
}

function errorOf({ error }: OperationRecord) {
  return error === undefined ? undefined : { errorCode: 'ProvisioningFailed', errorString: error }
}

function changesOf({ source, target }: OperationRecord) {
  return { sourceClusterInfo: mutableInfoOf(source), targetClusterInfo: mutableInfoOf(target) }
}

/** Converts settings to MSK's MutableClusterInfo, in which most settings keep their names. */
function mutableInfoOf(settings: OperationRecord['target']) {
  const { volumeSize: volumeSizeGB, provisionedThroughput, clientBroker, ...others } = settings
  const volume = { kafkaBrokerNodeId: 'ALL', volumeSizeGB, provisionedThroughput }
  return {
    ...others,
    brokerEBSVolumeInfo: volumeSizeGB === undefined ? undefined : [volume],
    encryptionInfo: clientBroker && { encryptionInTransit: { clientBroker } },
  }
}
