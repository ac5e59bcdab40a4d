// CreateCluster and CreateClusterV2.

import { z } from 'zod'
import { ApiError, badRequest } from '../errors.ts'
import { maxClusters } from '../limits.ts'
import { newArn, regionOf } from '../model/arns.ts'
import { zoneIdsOf } from '../model/catalog.ts'
import { isExpress, managedStorage } from '../model/express.ts'
import { beginOperation } from '../model/operations.ts'
import {
  absent,
  checkBrokerCount,
  connectivityInfo,
  encryptionInfo,
  monitoring,
  rebalancing,
  settingsSchema,
  storageMode,
} from '../model/settings.ts'
import type { ClusterRecord, State } from '../model/state.ts'
import { checkOperation } from './checks.ts'
import { parse, type RequestContext, type Routes } from './route.ts'
import { tags } from './tags.ts'

/** MSK's default, in GiB. It is only a limit: no disk space is reserved. */
const defaultVolumeSize = 1_000

export const resourceName = z
  .string()
  .regex(
    /^[A-Za-z0-9][\w-]{0,63}$/,
    "must be 1 to 64 letters, digits, '-' or '_', and start with a letter or digit",
  )

const id = z.string().min(1).max(128)

function perZone(item: z.ZodString) {
  return z
    .array(item)
    .refine(
      all => (all.length === 2 || all.length === 3) && new Set(all).size === all.length,
      'must have two or three different entries, one for each availability zone',
    )
}

const settings = settingsSchema.shape

const provisioned = z.strictObject({
  brokerNodeGroupInfo: z.strictObject({
    clientSubnets: perZone(id),
    zoneIds: perZone(id.regex(/^[a-z][\w-]*$/, 'must be a zone id such as use1-az1')).optional(),
    instanceType: settings.instanceType,
    brokerAZDistribution: z.literal('DEFAULT').optional(),
    securityGroups: z.array(id).max(16).optional(),
    storageInfo: z
      .strictObject({
        ebsStorageInfo: z
          .strictObject({
            volumeSize: settings.volumeSize.optional(),
            provisionedThroughput: settings.provisionedThroughput,
          })
          .optional(),
      })
      .optional(),
    connectivityInfo: connectivityInfo.optional(),
  }),
  kafkaVersion: settings.kafkaVersion,
  numberOfBrokerNodes: settings.numberOfBrokerNodes,
  clientAuthentication: settings.clientAuthentication,
  configurationInfo: settings.configurationInfo,
  encryptionInfo: encryptionInfo.optional(),
  storageMode: storageMode.optional(),
  rebalancing: rebalancing.optional(),
  ...monitoring,
})

const identity = { clusterName: resourceName, tags: tags.default({}) }

const requestV1 = provisioned.extend(identity)

const requestV2 = z.strictObject({ ...identity, serverless: absent('MSK Serverless'), provisioned })

type Request = z.output<typeof requestV1>

export const createRoutes: Routes = {
  CreateCluster: ['POST /v1/clusters', call => create(call, parse(requestV1, call.body))],
  CreateClusterV2: [
    'POST /api/v2/clusters',
    async call => {
      const { clusterName, tags, provisioned } = parse(requestV2, call.body)
      const created = await create(call, { clusterName, tags, ...provisioned })
      return { ...created, clusterType: 'PROVISIONED' }
    },
  ],
}

async function create(call: RequestContext, request: Request) {
  const { clientSubnets, zoneIds = clientSubnets } = request.brokerNodeGroupInfo
  checkBrokerCount(request.numberOfBrokerNodes, clientSubnets.length, 'numberOfBrokerNodes')
  if (zoneIds.length !== clientSubnets.length) {
    const rule = `one entry per client subnet (${clientSubnets.length}), got ${zoneIds.length}`
    throw badRequest(`zoneIds must have ${rule}`, 'zoneIds')
  }
  const { arn, name, phase } = await call.clusters.create((draft, firstPort) => {
    checkCapacity(draft, call.region, request.clusterName)
    const cluster = newCluster(call, request, firstPort)
    beginOperation(cluster, { type: 'CREATE', target: {} }, call.nowMs, call.random)
    checkOperation(call, draft, cluster)
    draft.clusters.push(cluster)
    return cluster
  })
  return { clusterArn: arn, clusterName: name, state: phase }
}

function checkCapacity({ clusters }: State, region: string, name: string): void {
  if (clusters.some(each => each.name === name && regionOf(each.arn) === region)) {
    const message = `a cluster named ${name} already exists in ${region}`
    throw new ApiError('ConflictException', message, 'clusterName')
  }
  if (clusters.length >= maxClusters) {
    throw badRequest(`this MSK API server allows at most ${maxClusters} clusters; delete one first`)
  }
}

function newCluster(
  { region, random, nowMs }: RequestContext,
  request: Request,
  firstPort: number,
) {
  const { brokerNodeGroupInfo: group, encryptionInfo, clusterName: name } = request
  const { clientBroker = 'TLS', inCluster = true } = encryptionInfo?.encryptionInTransit ?? {}
  const storage = group.storageInfo?.ebsStorageInfo
  if (storage !== undefined && isExpress(group)) throw managedStorage('storageInfo')
  const arn = newArn('cluster', region, name, random)
  const cluster: ClusterRecord = {
    arn,
    name,
    id: arn.slice(-12),
    createdMs: nowMs,
    phase: 'CREATING',
    version: 0,
    firstPort,
    clientSubnets: group.clientSubnets,
    zoneIds: group.zoneIds ?? zoneIdsOf(region, group.clientSubnets.length),
    securityGroups: group.securityGroups,
    inCluster,
    kmsKeyId: encryptionInfo?.encryptionAtRest?.dataVolumeKMSKeyId,
    rebalancing: request.rebalancing,
    settings: {
      numberOfBrokerNodes: request.numberOfBrokerNodes,
      instanceType: group.instanceType,
      kafkaVersion: request.kafkaVersion,
      volumeSize: storage?.volumeSize ?? defaultVolumeSize,
      provisionedThroughput: storage?.provisionedThroughput,
      ...(request.storageMode === 'TIERED' && { storageMode: request.storageMode }),
      configurationInfo: request.configurationInfo,
      clientAuthentication: request.clientAuthentication,
      clientBroker,
      connectivityInfo: group.connectivityInfo,
      enhancedMonitoring: request.enhancedMonitoring ?? 'DEFAULT',
      openMonitoring: request.openMonitoring,
      loggingInfo: request.loggingInfo,
    },
    brokers: [],
    highestBrokerId: 0,
    tags: request.tags,
    secretArns: [],
    operations: [],
  }
  return cluster
}
