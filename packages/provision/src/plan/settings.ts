// Translates a provisioning spec into the inputs of `startCluster` and of the planner. Does no I/O.

import { isLiveConfig } from '@klamm/broker/config'
import type { ClusterSpec } from '@klamm/cluster/internal/spec'
import { brokerTypes, limitsOf, memoryOf } from '../broker-types.ts'
import type { CheckedProvision } from '../spec-schema.ts'
import type { DesiredCluster } from './plan-steps.ts'

const authorization = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  // The controller refuses to create the first user unless `super.users` is set. The principal
  // `Owner:CLUSTER` stands for the process that runs the cluster, which already has full access.
  // Naming it satisfies the controller without making any real user a super user.
  'super.users': 'Owner:CLUSTER',
}

/** Returns the `ClusterSpec` that the brokers are started with. */
export function startSpec(spec: CheckedProvision, dataDirectory: string): ClusterSpec {
  const { subnets } = spec.network
  const host = sharedHost(Object.values(subnets))
  const { monitoring } = spec
  const config: Readonly<Record<string, string>> = {
    ...accessConfig(spec),
    ...memoryOf(spec.brokerType),
    ...pick(spec.config, name => !isLiveConfig(name)),
  }
  const listeners = config.listeners?.replaceAll('://:', `://${host ?? ''}:`) ?? ''
  return {
    mode: 'process',
    supervise: true,
    zones: Object.keys(subnets),
    ...(host === undefined ? { subnets: Object.values(subnets) } : { host }),
    brokersPerZone: spec.brokersPerZone,
    dataDirectory,
    memory: `${brokerTypes[spec.brokerType].memoryMiB}MiB`,
    heapMiB: brokerTypes[spec.brokerType].heapMiB,
    config: { ...config, listeners },
    ...(spec.backup && { backup: spec.backup }),
    ...(spec.schemaRegistry && { schemaRegistry: spec.schemaRegistry }),
    ...(monitoring === undefined || monitoring.enabled === false
      ? {}
      : { metricsPort: monitoring.port }),
  }
}

/**
 * The address that all brokers share if every zone has the same /32 subnet; otherwise undefined.
 */
function sharedHost([first = '', ...others]: readonly string[]): string | undefined {
  const isShared = first.endsWith('/32') && others.every(subnet => subnet === first)
  return isShared ? first.slice(0, -'/32'.length) : undefined
}

/**
 * The desired state. `users` has the password fingerprints; `version` is the Klamm version to run.
 */
export function desiredCluster(
  spec: CheckedProvision,
  users: Readonly<Record<string, string>>,
  version: string,
): DesiredCluster {
  const { config = {}, metricsPort, heapMiB } = startSpec(spec, '')
  return {
    zones: Object.keys(spec.network.subnets),
    brokersPerZone: spec.brokersPerZone,
    revision: {
      ...pick(config, () => true),
      heap: `${heapMiB} MiB`,
      version,
      ...(spec.backup && { backup: JSON.stringify(spec.backup) }),
      ...(spec.schemaRegistry && { schemaRegistry: JSON.stringify(spec.schemaRegistry) }),
    },
    live: {
      ...limitsOf(spec.brokerType),
      ...allowedConnections(spec),
      ...pick(spec.config, isLiveConfig),
    },
    volumeBytes: spec.storage.size,
    topics: spec.topics.map(topic => ({ ...topic, config: pick(topic.config, () => true) })),
    users,
    acls: spec.acls,
    metricsPort: spec.monitoring?.enabled === false ? 'closed' : metricsPort,
  }
}

/** Whether all listeners are unauthenticated. */
export function isUnauthenticated(listeners: CheckedProvision['access']['listeners']): boolean {
  return listeners.every(({ protocol }) => protocol === 'PLAINTEXT')
}

function allowedConnections({ network }: CheckedProvision): Readonly<Record<string, string>> {
  if (network.allow === undefined) return {}
  const sources = network.allow.map(({ from, port = '*' }) => `${from}:${port}`)
  return { 'allowed.connections': sources.join(',') }
}

/** A listener is named after its protocol by default. */
export function listenerName(listener: { name?: string | undefined; protocol: string }): string {
  return (listener.name ?? listener.protocol).toUpperCase()
}

/**
 * Returns the broker configs for the `access` section of the spec. If any listener authenticates
 * clients, the authorizer is enabled too, so that ACLs are enforced.
 */
function accessConfig({ access }: CheckedProvision): Readonly<Record<string, string>> {
  const { listeners, sasl, tls, iam } = access
  const protocols = listeners.map(each => `${listenerName(each)}:${each.protocol}`).join(',')
  const ownMechanisms = listeners.flatMap(each => {
    const name = `listener.name.${listenerName(each).toLowerCase()}.sasl.enabled.mechanisms`
    return each.sasl === undefined ? [] : [[name, each.sasl.join(',')] as const]
  })
  // Set only the configs that are needed, because adding a static config causes a rolling restart
  // of the existing brokers.
  return {
    listeners: listeners.map(each => `${listenerName(each)}://:${each.port}`).join(','),
    ...(listeners.some(({ name }) => name) && { 'listener.security.protocol.map': protocols }),
    'sasl.enabled.mechanisms': sasl.join(','),
    ...Object.fromEntries(ownMechanisms),
    ...(iam?.keys && { 'sasl.iam.keys.location': iam.keys }),
    ...(iam?.anyKey && { 'sasl.iam.allow.any.key': 'true' }),
    ...(iam?.allowPlaintext && { 'sasl.iam.allow.plaintext': 'true' }),
    ...(isUnauthenticated(listeners) ? {} : authorization),
    ...(tls === undefined ? {} : { 'ssl.keystore.location': tls.keystore }),
    ...(tls?.truststore === undefined ? {} : { 'ssl.truststore.location': tls.truststore }),
  }
}

function pick(
  config: Readonly<Record<string, string | number | boolean>>,
  isWanted: (name: string) => boolean,
): Readonly<Record<string, string>> {
  const entries = Object.entries(config).filter(([name]) => isWanted(name))
  return Object.fromEntries(entries.map(([name, value]) => [name, `${value}`]))
}
