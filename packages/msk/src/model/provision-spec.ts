// Translates an MSK cluster into the spec that the provisioner applies.

import type { ProvisionSpec } from '@klamm/provision'
import { regionOf } from './arns.ts'
import { brokerTypeOf } from './catalog.ts'
import { desiredSettings } from './operations.ts'
import { brokerHost, brokerPort, metricsPort } from './ports.ts'
import { defaultConfigs, storedServerProperties } from './server-properties.ts'
import { type Listener, listenersOf, type Settings } from './settings.ts'
import { type ClusterRecord, revisionOf, type State } from './state.ts'

type Access = NonNullable<ProvisionSpec['access']>

/** The files that the MSK server provides to the brokers. */
export interface BrokerInputs {
  /** The PEM file with the brokers' key and certificate. */
  readonly keystore: string
  /** The file with the access keys for IAM. If undefined, brokers accept any key. */
  readonly keysFile: string | undefined
  /** The names of the super users. */
  readonly admins: readonly string[]
  /** Whether IAM signatures must be for the cluster's region, and queues cause a warning. */
  readonly strict: boolean
  readonly limitToVersion: boolean
  /** The URL of the cluster's object store, which only the storage mode TIERED uses. */
  readonly objectsUrl: string
  readonly users: readonly { readonly name: string; readonly password: string }[]
}

/** Restore points keep deleted records in the store, and a tier needs only the newest. */
const pointRetentionMs = 3_600_000

const queueWarning =
  'this queue uses a job store, which Amazon MSK does not have: delays, steps and subscriptions ' +
  'fail there, and with Kafka 3 every queue does. Store jobs in a Klamm cluster'

const listenerKinds: Readonly<Record<Listener, Omit<Access['listeners'][number], 'port'>>> = {
  PLAINTEXT: { protocol: 'PLAINTEXT' },
  TLS: { protocol: 'SSL' },
  SCRAM: { protocol: 'SASL_SSL', name: 'SCRAM', sasl: ['SCRAM-SHA-512'] },
  IAM: { protocol: 'SASL_SSL', name: 'IAM', sasl: ['AWS_MSK_IAM', 'OAUTHBEARER'] },
}

/**
 * Builds the cluster's provisioning spec, including the changes of the active operation. Throws
 * ApiError if the settings conflict.
 */
export function provisionSpecOf(
  state: State,
  cluster: ClusterRecord,
  inputs: BrokerInputs,
): ProvisionSpec {
  const { zoneIds, firstPort } = cluster
  const settings = desiredSettings(cluster)
  const listeners = listenersOf(settings)
  const { jmxExporter, nodeExporter } = settings.openMonitoring?.prometheus ?? {}
  const iam = inputs.keysFile === undefined ? { anyKey: true as const } : { keys: inputs.keysFile }
  const superUsers = inputs.admins.map(name => `User:${name}`).join(';')
  const checksRegion = inputs.strict && listeners.includes('IAM')
  return {
    name: cluster.id,
    network: { subnets: Object.fromEntries(zoneIds.map(zone => [zone, `${brokerHost}/32`])) },
    brokersPerZone: settings.numberOfBrokerNodes / zoneIds.length,
    brokerType: brokerTypeOf.get(settings.instanceType),
    storage: { size: `${settings.volumeSize}GiB`, autoExpand: autoExpandOf(cluster, settings) },
    ...(settings.storageMode === 'TIERED' && {
      backup: { url: inputs.objectsUrl, retentionMs: pointRetentionMs },
    }),
    access: {
      listeners: listeners.map(name => {
        return { ...listenerKinds[name], port: brokerPort(firstPort, name, 1) }
      }),
      tls: settings.clientBroker === 'PLAINTEXT' ? undefined : { keystore: inputs.keystore },
      iam: listeners.includes('IAM') ? iam : undefined,
    },
    monitoring: {
      port: metricsPort(firstPort),
      enabled: jmxExporter?.enabledInBroker === true || nodeExporter?.enabledInBroker === true,
    },
    config: {
      ...defaultConfigs(zoneIds.length),
      ...configsOf(state, settings),
      ...(superUsers !== '' && { 'super.users': superUsers }),
      ...(checksRegion && { 'sasl.iam.region': regionOf(cluster.arn) }),
      ...(inputs.strict && { 'klamm.queue.warning': queueWarning }),
      ...(inputs.limitToVersion && { 'klamm.kafka.version': settings.kafkaVersion }),
    },
    users: listeners.includes('SCRAM') ? [...inputs.users] : [],
  }
}

function configsOf(state: State, { configurationInfo, provisionedThroughput }: Settings) {
  const { enabled, volumeThroughput = 0 } = provisionedThroughput ?? {}
  const revision =
    configurationInfo && revisionOf(state, configurationInfo.arn, configurationInfo.revision)
  return {
    ...(revision && storedServerProperties(revision.properties)),
    ...(enabled === true && { 'log.dir.max.write.bytes.per.second': volumeThroughput * 2 ** 20 }),
  }
}

/**
 * Translates the cluster's storage auto-scaling policy into the provisioner's settings for
 * automatic volume expansion. The provisioner uses the same expansion step, cooldown and check
 * interval as MSK.
 */
function autoExpandOf({ scaling }: ClusterRecord, { volumeSize }: Settings) {
  if (scaling?.policy === undefined || scaling.maxCapacity <= volumeSize) return undefined
  if (scaling.suspended.DynamicScalingOutSuspended === true) return undefined
  const { TargetValue, ScaleOutCooldown = 0 } = scaling.policy.configuration
  return {
    targetUtilization: Math.round(TargetValue),
    maximum: `${scaling.maxCapacity}GiB`,
    cooldown: `${Math.max(ScaleOutCooldown, 6 * 3_600)}s`,
  }
}
