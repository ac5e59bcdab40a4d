// The API operations that update a cluster. Each handler validates its request and stores a pending
// cluster operation, which the cluster's `ClusterRunner` then applies.

import { z } from 'zod'
import { badRequest, quoted } from '../errors.ts'
import { isUpgrade, upgradesOf } from '../model/catalog.ts'
import { beginOperation, type Change } from '../model/operations.ts'
import { brokerIdShortage } from '../model/ports.ts'
import {
  absent,
  checkBrokerCount,
  connectivityInfo,
  encryptionInfo,
  listenersOf,
  monitoring,
  only,
  type Settings,
  settingsSchema,
  storageMode,
  text,
} from '../model/settings.ts'
import { type ClusterRecord, clusterOf } from '../model/state.ts'
import { checkOneConnectivitySetting } from '../model/strict.ts'
import { checkOperation, checkState, checkVersion } from './checks.ts'
import { type Handler, parse, type Routes, type Services } from './route.ts'

const fields = settingsSchema.shape

const versioned = z.strictObject({ currentVersion: text })

const volume = {
  volumeSizeGB: fields.volumeSize.optional(),
  provisionedThroughput: fields.provisionedThroughput,
}

const securityRequest = versioned.extend({
  clientAuthentication: fields.clientAuthentication,
  encryptionInfo: encryptionInfo.optional(),
})

export const updateRoutes: Routes = {
  UpdateBrokerCount: [
    'PUT /v1/clusters/:arn/nodes/count',
    update(
      versioned.extend({ targetNumberOfBrokerNodes: fields.numberOfBrokerNodes }),
      (request, cluster) => countChange(cluster, request.targetNumberOfBrokerNodes),
    ),
  ],
  UpdateBrokerType: [
    'PUT /v1/clusters/:arn/nodes/type',
    update(
      versioned.extend({
        targetInstanceType: fields.instanceType,
        topicReassignment: absent('reassigning topics during this update'),
      }),
      ({ targetInstanceType: instanceType }, { settings }) => {
        if (instanceType === settings.instanceType)
          throw unchanged('targetInstanceType', instanceType)
        return { type: 'UPDATE_BROKER_TYPE', target: { instanceType } }
      },
    ),
  ],
  UpdateBrokerStorage: [
    'PUT /v1/clusters/:arn/nodes/storage',
    update(
      versioned.extend({
        targetBrokerEBSVolumeInfo: z.tuple(
          [
            z.strictObject({
              ...volume,
              kafkaBrokerNodeId: z.string().regex(/^all$/i, "must be 'All'"),
            }),
          ],
          'must have exactly one entry, which applies to all brokers',
        ),
      }),
      ({ targetBrokerEBSVolumeInfo: [request] }, { settings }, { strict }) => ({
        type: 'UPDATE_BROKER_STORAGE',
        target: volumeChange(settings, request, strict),
      }),
    ),
  ],
  UpdateStorage: [
    'PUT /v1/clusters/:arn/storage',
    update(
      versioned.extend({ ...volume, storageMode: storageMode.optional() }),
      (request, { settings }, { strict }) => ({
        type: 'UPDATE_STORAGE',
        target: storageChange(settings, request, strict),
      }),
    ),
  ],
  UpdateClusterConfiguration: [
    'PUT /v1/clusters/:arn/configuration',
    update(versioned.extend({ configurationInfo: fields.configurationInfo.unwrap() }), request => ({
      type: 'UPDATE_CLUSTER_CONFIGURATION',
      target: { configurationInfo: request.configurationInfo },
    })),
  ],
  UpdateClusterKafkaVersion: [
    'PUT /v1/clusters/:arn/version',
    update(
      versioned.extend({ targetKafkaVersion: text, configurationInfo: fields.configurationInfo }),
      ({ targetKafkaVersion: kafkaVersion, configurationInfo }, { settings }) => {
        checkUpgrade(settings.kafkaVersion, kafkaVersion)
        const target = { kafkaVersion, ...(configurationInfo && { configurationInfo }) }
        return { type: 'UPDATE_CLUSTER_KAFKA_VERSION', target }
      },
    ),
  ],
  UpdateMonitoring: [
    'PUT /v1/clusters/:arn/monitoring',
    update(versioned.extend(monitoring), ({ currentVersion: _, ...target }) => {
      return { type: 'UPDATE_MONITORING', target }
    }),
  ],
  UpdateSecurity: ['PATCH /v1/clusters/:arn/security', update(securityRequest, securityChange)],
  UpdateConnectivity: [
    'PUT /v1/clusters/:arn/connectivity',
    update(
      versioned.extend({
        connectivityInfo: connectivityInfo.optional(),
        zookeeperAccess: z.strictObject({ enabled: only(false, 'ZooKeeper') }).optional(),
      }),
      ({ connectivityInfo: given = {} }, { settings }, { strict }) => {
        if (strict) checkOneConnectivitySetting(given)
        const connectivityInfo = { ...settings.connectivityInfo, ...given }
        return { type: 'UPDATE_CONNECTIVITY', target: { connectivityInfo } }
      },
    ),
  ],
  RebootBroker: [
    'PUT /v1/clusters/:arn/reboot-broker',
    update(
      z.strictObject({ brokerIds: z.tuple([text], 'must have exactly one broker id') }),
      ({ brokerIds: [id] }, { brokers }) => {
        const ids = brokers.map(({ brokerId }) => `${brokerId}`)
        if (ids.includes(id)) return { type: 'REBOOT_NODE', target: {}, rebootBrokerId: Number(id) }
        throw badRequest(
          `brokerIds must be one of ${ids.join(', ')}, got ${quoted(id)}`,
          'brokerIds',
        )
      },
    ),
  ],
}

function update<S extends z.ZodType<object>>(
  schema: S,
  changeOf: (request: z.output<S>, cluster: ClusterRecord, services: Services) => Change,
): Handler {
  return async call => {
    const { store, clusters, arn, nowMs, random } = call
    const runner = clusters.runner(arn)
    const request = parse(schema, call.body)
    const operation = await store.update(draft => {
      const cluster = clusterOf(draft, arn)
      checkState(call, cluster, ['ACTIVE'])
      if ('currentVersion' in request) checkVersion(cluster, `${request.currentVersion}`)
      const begun = beginOperation(cluster, changeOf(request, cluster, call), nowMs, random)
      checkOperation(call, draft, cluster)
      return begun
    })
    void runner.reconcile()
    return { clusterArn: arn, clusterOperationArn: operation.arn }
  }
}

function unchanged(parameter: string, value: string | number) {
  return badRequest(`${parameter} must differ from the current value, got ${value}`, parameter)
}

function countChange(cluster: ClusterRecord, count: number): Change {
  const parameter = 'targetNumberOfBrokerNodes'
  checkBrokerCount(count, cluster.zoneIds.length, parameter)
  const added = count - cluster.settings.numberOfBrokerNodes
  if (added === 0) throw unchanged(parameter, count)
  // Removing brokers also requires spare broker ids. If the removal fails, the rollback adds new
  // brokers in place of the removed brokers, and each new broker needs an unused id.
  const shortage = brokerIdShortage(cluster.highestBrokerId, Math.abs(added))
  if (shortage !== undefined) {
    const purpose =
      added > 0 ? '' : 'if the scale-in failed, it would be impossible to undo, because '
    throw badRequest(`cannot scale to ${count} brokers: ${purpose}${shortage}`, parameter)
  }
  const type = added > 0 ? 'INCREASE_BROKER_COUNT' : 'DECREASE_BROKER_COUNT'
  return { type, target: { numberOfBrokerNodes: count } }
}

function storageChange(
  settings: Settings,
  {
    storageMode: mode,
    ...request
  }: z.output<z.ZodObject<typeof volume>> & {
    storageMode?: z.output<typeof storageMode> | undefined
  },
  isStrict: boolean,
): Change['target'] {
  if (mode === 'LOCAL' && settings.storageMode === 'TIERED') {
    const rule = 'cannot change from TIERED to LOCAL, which would lose the tiered records'
    throw badRequest(`storageMode ${rule}`, 'storageMode')
  }
  if (mode !== 'TIERED' || settings.storageMode === mode)
    return volumeChange(settings, request, isStrict)
  const { volumeSizeGB = settings.volumeSize, provisionedThroughput } = request
  const keepsVolume = volumeSizeGB === settings.volumeSize && provisionedThroughput === undefined
  return { ...(keepsVolume ? {} : volumeChange(settings, request, isStrict)), storageMode: mode }
}

function volumeChange(
  settings: Settings,
  request: z.output<z.ZodObject<typeof volume>>,
  isStrict: boolean,
): Change['target'] {
  const { volumeSizeGB: volumeSize = settings.volumeSize, provisionedThroughput } = request
  const isSame = volumeSize === settings.volumeSize && provisionedThroughput === undefined
  // A strict server refuses the same size later, in MSK's words.
  if (volumeSize < settings.volumeSize || (isSame && !isStrict)) {
    const rule = `must be greater than the current size, ${settings.volumeSize} GiB`
    throw badRequest(`volumeSizeGB ${rule}, got ${volumeSize}`, 'volumeSizeGB')
  }
  return { volumeSize, ...(provisionedThroughput && { provisionedThroughput }) }
}

function checkUpgrade(current: string, target: string): void {
  if (isUpgrade(current, target)) return
  const upgrades = upgradesOf(current)
  const rule = `must be a valid upgrade from ${current} (${upgrades.join(', ') || 'there is none'})`
  throw badRequest(`targetKafkaVersion ${rule}, got ${quoted(target)}`, 'targetKafkaVersion')
}

/**
 * Builds the settings change for an UpdateSecurity request. Authentication methods that the request
 * omits stay unchanged.
 */
function securityChange(
  request: z.output<typeof securityRequest>,
  { settings, inCluster, kmsKeyId }: ClusterRecord,
  { strict }: Services,
): Change {
  const atRest = request.encryptionInfo?.encryptionAtRest
  // MSK refuses even the current key.
  if (atRest !== undefined && (strict || atRest.dataVolumeKMSKeyId !== kmsKeyId)) {
    const problem = 'encryption at rest cannot be changed after the cluster is created'
    throw badRequest(`${problem}; omit encryptionAtRest`, 'encryptionAtRest')
  }
  const inTransit = request.encryptionInfo?.encryptionInTransit
  if ((inTransit?.inCluster ?? inCluster) !== inCluster) {
    throw badRequest('inCluster cannot be changed after the cluster is created', 'inCluster')
  }
  const [before, given] = [settings.clientAuthentication, request.clientAuthentication]
  const wasOpen = listenersOf(settings).some(name => name === 'PLAINTEXT' || name === 'TLS')
  const sasl = (before?.sasl ?? given?.sasl) && { ...before?.sasl, ...given?.sasl }
  const clientAuthentication = given && {
    ...before,
    unauthenticated: { enabled: wasOpen },
    ...given,
    sasl,
  }
  return {
    type: 'UPDATE_SECURITY',
    target: {
      ...(clientAuthentication && { clientAuthentication }),
      ...(inTransit?.clientBroker && { clientBroker: inTransit.clientBroker }),
    },
  }
}
