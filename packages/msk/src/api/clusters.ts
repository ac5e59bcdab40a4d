// Describes, lists and deletes clusters, and lists their brokers. A description includes every
// parameter that the cluster was created with. If one were missing, Terraform would see a
// difference from its configuration and plan a change.

import { badRequest, quoted } from '../errors.ts'
import { clusterResourceArn, regionOf } from '../model/arns.ts'
import { isExpress } from '../model/express.ts'
import { activeOperation, currentVersionOf } from '../model/operations.ts'
import { brokerHost, brokerPort } from '../model/ports.ts'
import { listenersOf } from '../model/settings.ts'
import { type ClusterRecord, clusterOf } from '../model/state.ts'
import { isoTime } from '../time.ts'
import { checkState, checkVersion, runningStates } from './checks.ts'
import { ascending, pageOf } from './paging.ts'
import type { RequestContext, Routes } from './route.ts'

const bootstrapFields = {
  PLAINTEXT: 'bootstrapBrokerString',
  TLS: 'bootstrapBrokerStringTls',
  SCRAM: 'bootstrapBrokerStringSaslScram',
  IAM: 'bootstrapBrokerStringSaslIam',
} as const

type View = (call: RequestContext, cluster: ClusterRecord) => object

const viewV1: View = (call, cluster) => ({ ...summaryOf(call, cluster), ...provisionedOf(cluster) })

const viewV2: View = (call, cluster) => ({
  ...summaryOf(call, cluster),
  clusterType: 'PROVISIONED',
  provisioned: provisionedOf(cluster),
})

export const clusterRoutes: Routes = {
  DescribeCluster: ['GET /v1/clusters/:arn', call => describe(call, viewV1)],
  DescribeClusterV2: ['GET /api/v2/clusters/:arn', call => describe(call, viewV2)],
  ListClusters: ['GET /v1/clusters', call => list(call, viewV1)],
  ListClustersV2: ['GET /api/v2/clusters', call => list(call, viewV2)],
  DeleteCluster: ['DELETE /v1/clusters/:arn', deleteCluster],
  GetBootstrapBrokers: ['GET /v1/clusters/:arn/bootstrap-brokers', bootstrapBrokers],
  ListNodes: ['GET /v1/clusters/:arn/nodes', listNodes],
}

function describe(call: RequestContext, view: View) {
  return { clusterInfo: view(call, clusterOf(call.store.state, call.arn)) }
}

function list(call: RequestContext, view: View) {
  const { store, query, region } = call
  const prefix = query.get('clusterNameFilter') ?? ''
  const type = query.get('clusterTypeFilter') || 'PROVISIONED'
  if (type !== 'PROVISIONED' && type !== 'SERVERLESS') {
    const rule = `must be PROVISIONED or SERVERLESS, got ${quoted(type)}`
    throw badRequest(`clusterTypeFilter ${rule}`, 'clusterTypeFilter')
  }
  const found = store.state.clusters.filter(({ arn, name }) => {
    return type === 'PROVISIONED' && regionOf(arn) === region && name.startsWith(prefix)
  })
  const { items, nextToken } = pageOf(found, ({ name }) => name, query)
  return { clusterInfoList: items.map(cluster => view(call, cluster)), nextToken }
}

/** If an operation is running on the cluster, the deletion starts after that operation finishes. */
async function deleteCluster({ store, clusters, arn, query }: RequestContext) {
  const runner = clusters.runner(arn)
  await store.update(draft => {
    const cluster = clusterOf(draft, arn)
    const version = query.get('currentVersion')
    if (version !== null) checkVersion(cluster, version)
    cluster.phase = 'DELETING'
  })
  void runner.reconcile()
  return { clusterArn: arn, state: 'DELETING' }
}

/**
 * Lists one bootstrap broker per availability zone, as MSK does. It picks the first broker of each
 * zone, because scaling in never removes that broker.
 */
function bootstrapBrokers(call: RequestContext) {
  const cluster = clusterOf(call.store.state, call.arn)
  checkState(call, cluster, runningStates)
  const { firstPort, zoneIds, settings } = cluster
  const fields = listenersOf(settings).map(listener => {
    const ports = zoneIds.map((_, i) => brokerPort(firstPort, listener, i + 1))
    return [bootstrapFields[listener], ports.map(port => `${brokerHost}:${port}`).join(',')]
  })
  return Object.fromEntries(fields)
}

function listNodes({ store, arn, query }: RequestContext) {
  const cluster = clusterOf(store.state, arn)
  const { items, nextToken } = pageOf(cluster.brokers, each => ascending(each.brokerId), query)
  const nodeInfoList = items.map(({ brokerId, zone, addedMs }) => ({
    nodeARN: clusterResourceArn('broker', arn, brokerId),
    nodeType: 'BROKER',
    instanceType: cluster.settings.instanceType.replace(/^kafka\./, ''),
    addedToClusterTime: isoTime(addedMs),
    brokerNodeInfo: {
      brokerId,
      clientSubnet: cluster.clientSubnets[cluster.zoneIds.indexOf(zone)],
      clientVpcIpAddress: brokerHost,
      endpoints: [brokerHost],
      currentBrokerSoftwareInfo: softwareOf(cluster),
    },
  }))
  return { nodeInfoList, nextToken }
}

function summaryOf({ clusters }: RequestContext, cluster: ClusterRecord) {
  return {
    clusterArn: cluster.arn,
    clusterName: cluster.name,
    creationTime: isoTime(cluster.createdMs),
    currentVersion: currentVersionOf(cluster),
    activeOperationArn: activeOperation(cluster)?.arn,
    ...clusters.describe(cluster),
    tags: cluster.tags,
  }
}

function provisionedOf(cluster: ClusterRecord) {
  const { clientSubnets, zoneIds, securityGroups, inCluster, kmsKeyId, settings } = cluster
  const { volumeSize, provisionedThroughput, clientBroker } = settings
  return {
    brokerNodeGroupInfo: {
      brokerAZDistribution: 'DEFAULT',
      clientSubnets,
      zoneIds,
      securityGroups,
      instanceType: settings.instanceType,
      storageInfo: isExpress(settings)
        ? undefined
        : { ebsStorageInfo: { volumeSize, provisionedThroughput } },
      connectivityInfo: { publicAccess: { type: 'DISABLED' }, ...settings.connectivityInfo },
    },
    numberOfBrokerNodes: settings.numberOfBrokerNodes,
    currentBrokerSoftwareInfo: softwareOf(cluster),
    clientAuthentication: settings.clientAuthentication,
    encryptionInfo: {
      encryptionAtRest: kmsKeyId && { dataVolumeKMSKeyId: kmsKeyId },
      encryptionInTransit: { clientBroker, inCluster },
    },
    enhancedMonitoring: settings.enhancedMonitoring,
    openMonitoring: settings.openMonitoring,
    loggingInfo: settings.loggingInfo,
    storageMode: settings.storageMode ?? 'LOCAL',
    rebalancing: cluster.rebalancing,
  }
}

function softwareOf({ settings: { kafkaVersion, configurationInfo } }: ClusterRecord) {
  return {
    kafkaVersion,
    configurationArn: configurationInfo?.arn,
    configurationRevision: configurationInfo?.revision,
  }
}
