// Plans the steps from a cluster's actual state to its desired state. The planner does no I/O and
// stores no progress, so an interrupted operation is resumed by planning again.

import { unreachable } from '@klamm/base'
import type { Acl, FeatureUpdate } from '@klamm/client'
import { recoveryGapConfig } from '@klamm/protocol/cluster-health'
import { replicaConfigs } from '@klamm/protocol/replica-health'

type Configs = Readonly<Record<string, string>>

/** An undefined `from` or `to` means the default value. */
export interface ConfigChange {
  readonly name: string
  readonly from: string | undefined
  readonly to: string | undefined
}

export interface DesiredTopic {
  readonly name: string
  readonly partitions: number
  /** The replication factor, used only at creation. Undefined means the cluster's default. */
  readonly replicas?: number | undefined
  readonly config: Configs
}

/** An ACL with all defaults filled in. */
export type FullAcl = Required<Acl>

export interface DesiredCluster {
  readonly zones: readonly string[]
  readonly brokersPerZone: number
  /** The static settings that a broker is started with; a change requires a restart. */
  readonly revision: Configs
  /** Dynamic cluster-wide broker configs, which take effect immediately. */
  readonly live: Configs
  readonly volumeBytes: number
  readonly topics: readonly DesiredTopic[]
  /** Password fingerprints (salted hashes) by user name. */
  readonly users: Configs
  readonly acls: readonly FullAcl[]
  /** The desired metrics port; undefined keeps the current one. */
  readonly metricsPort: number | 'closed' | undefined
}

export interface ObservedCluster {
  readonly brokers: readonly ObservedBroker[]
  /** Dynamic cluster-wide broker configs. */
  readonly live: Configs
  /** The size of each broker's volume, or undefined if it is limited only by the disk. */
  readonly volumeBytes: number | undefined
  readonly topics: readonly Omit<DesiredTopic, 'replicas'>[]
  /** Password fingerprints by user name. Users that were not provisioned are omitted. */
  readonly users: Configs
  readonly acls: readonly FullAcl[]
  readonly metricsPort: number | undefined
  /** The features that can be upgraded, each with the highest level that the brokers support. */
  readonly upgradable: readonly FeatureUpdate[]
}

export interface ObservedBroker {
  readonly brokerId: number
  readonly zone: string
  /** The static settings that the broker was started with. */
  readonly revision: Configs
  /** The number of partition replicas on the broker. */
  readonly replicas: number
}

/** `create` creates the brokers; `start` starts the existing ones. */
export type Step =
  | { readonly kind: 'create' }
  | { readonly kind: 'start' }
  | { readonly kind: 'addBroker'; readonly zone: string }
  | { readonly kind: 'balance' }
  | { readonly kind: 'removeBroker'; readonly brokerId: number }
  | {
      readonly kind: 'restartBroker'
      readonly brokerId: number
      readonly changes: readonly ConfigChange[]
    }
  | { readonly kind: 'upgradeFeatures'; readonly updates: readonly FeatureUpdate[] }
  | { readonly kind: 'resizeVolumes'; readonly from: number | undefined; readonly bytes: number }
  | { readonly kind: 'setConfig'; readonly changes: readonly ConfigChange[] }
  | { readonly kind: 'serveMetrics'; readonly port: number }
  | { readonly kind: 'closeMetrics' }
  | { readonly kind: 'createTopic'; readonly topic: DesiredTopic }
  | {
      readonly kind: 'addPartitions'
      readonly name: string
      readonly from: number
      readonly count: number
    }
  | {
      readonly kind: 'setTopicConfig'
      readonly name: string
      readonly changes: readonly ConfigChange[]
    }
  | { readonly kind: 'allow' | 'disallow'; readonly acl: FullAcl }
  | { readonly kind: 'setPassword' | 'removeUser'; readonly user: string }

/**
 * Matches the replication throttle configs, which reassignment tools set temporarily. A plan does
 * not remove these configs, even if the spec omits them.
 */
const throttleConfigPattern = /\.throttled\.(rate|replicas)$/

/** Returns the steps in execution order. */
export function planSteps(wanted: DesiredCluster, found: ObservedCluster): readonly Step[] {
  const { missing, surplus } = brokerSteps(wanted, found.brokers)
  const leaving = new Set(surplus.map(({ brokerId }) => brokerId))
  const staying = found.brokers.filter(({ brokerId }) => !leaving.has(brokerId))
  const steps: Step[] = [
    ...missing,
    ...balanceSteps(found.brokers),
    ...volumeSteps(wanted, found),
    ...configSteps(wanted, found),
    ...metricsSteps(wanted, found),
    ...staying.flatMap(({ brokerId, revision }): Step[] => {
      const changes = changesTo(wanted.revision, revision)
      return changes.length === 0 ? [] : [{ kind: 'restartBroker', brokerId, changes }]
    }),
    ...wanted.topics.flatMap(topic => topicSteps(topic, found.topics)),
    ...accessSteps(wanted, found),
    // Brokers are removed last, so that their capacity is available for the other steps.
    ...surplus,
  ]
  // A feature upgrade cannot be undone, so it is planned only after all other steps have succeeded
  // on the new version.
  if (steps.length > 0 || found.upgradable.length === 0) return steps
  return [{ kind: 'upgradeFeatures', updates: found.upgradable }]
}

/** The state of a cluster right after `create`. */
export function newCluster({ zones, brokersPerZone, revision }: DesiredCluster): ObservedCluster {
  const brokers = Array.from({ length: zones.length * brokersPerZone }, (_, i) => {
    return { brokerId: i + 1, zone: zones[i % zones.length] ?? '', revision, replicas: 0 }
  })
  return {
    brokers,
    live: {},
    volumeBytes: undefined,
    topics: [],
    users: {},
    acls: [],
    metricsPort: undefined,
    upgradable: [],
  }
}

function brokerSteps(
  { zones, brokersPerZone }: DesiredCluster,
  brokers: readonly ObservedBroker[],
) {
  const missing: Step[] = []
  const surplus: (Step & { readonly kind: 'removeBroker' })[] = []
  // Round-robin over the zones, so that they stay balanced.
  for (let i = 0; i < brokersPerZone; i++) {
    for (const zone of zones) {
      const count = brokers.filter(broker => broker.zone === zone).length
      if (i >= count) missing.push({ kind: 'addBroker', zone })
    }
  }
  for (const zone of zones) {
    const there = brokers.filter(broker => broker.zone === zone)
    const ids = there.map(({ brokerId }) => brokerId).sort((a, b) => a - b)
    // Keep the oldest brokers, which include the voters.
    for (const brokerId of ids.slice(brokersPerZone)) {
      surplus.push({ kind: 'removeBroker', brokerId })
    }
  }
  return { missing, surplus: surplus.sort((a, b) => b.brokerId - a.brokerId) }
}

/**
 * Plans a partition rebalance if a broker has no replicas. Adding a broker always ends by moving
 * partitions to it, so an empty broker means that this move was interrupted.
 */
function balanceSteps(brokers: readonly ObservedBroker[]): readonly Step[] {
  const total = brokers.reduce((sum, { replicas }) => sum + replicas, 0)
  const isIdle = total >= brokers.length && brokers.some(({ replicas }) => replicas === 0)
  return isIdle ? [{ kind: 'balance' }] : []
}

/**
 * Never shrinks a volume: if it is larger than desired, it was expanded because the space was
 * needed.
 */
function volumeSteps({ volumeBytes }: DesiredCluster, found: ObservedCluster): readonly Step[] {
  if (found.volumeBytes !== undefined && found.volumeBytes >= volumeBytes) return []
  return [{ kind: 'resizeVolumes', from: found.volumeBytes, bytes: volumeBytes }]
}

function configSteps({ live }: DesiredCluster, found: ObservedCluster): readonly Step[] {
  const changes = changesTo(live, found.live)
  return changes.length === 0 ? [] : [{ kind: 'setConfig', changes }]
}

function metricsSteps(
  { metricsPort: port }: DesiredCluster,
  found: ObservedCluster,
): readonly Step[] {
  if (port === 'closed') return found.metricsPort === undefined ? [] : [{ kind: 'closeMetrics' }]
  return port === undefined || port === found.metricsPort ? [] : [{ kind: 'serveMetrics', port }]
}

function topicSteps(topic: DesiredTopic, topics: ObservedCluster['topics']): readonly Step[] {
  const { name, partitions } = topic
  const found = topics.find(each => each.name === name)
  if (found === undefined) return [{ kind: 'createTopic', topic }]
  const steps: Step[] = []
  if (found.partitions < partitions) {
    steps.push({ kind: 'addPartitions', name, from: found.partitions, count: partitions })
  }
  const changes = changesTo(topic.config, found.config)
  if (changes.length > 0) steps.push({ kind: 'setTopicConfig', name, changes })
  return steps
}

/**
 * Plans the ACL and user changes. The order is: add ACLs, add or update users, remove users, remove
 * ACLs. This way, a user never exists without the deny ACLs that restrict that user.
 */
function accessSteps(wanted: DesiredCluster, found: ObservedCluster): readonly Step[] {
  const isIn = (acls: readonly FullAcl[]) => {
    const there = new Set(acls.map(textOfAcl))
    return (acl: FullAcl): boolean => there.has(textOfAcl(acl))
  }
  const [isFound, isWanted] = [isIn(found.acls), isIn(wanted.acls)]
  const gone = Object.keys(found.users).filter(user => wanted.users[user] === undefined)
  return [
    ...wanted.acls.filter(acl => !isFound(acl)).map((acl): Step => ({ kind: 'allow', acl })),
    ...Object.entries(wanted.users)
      .filter(([user, password]) => found.users[user] !== password)
      .map(([user]): Step => ({ kind: 'setPassword', user })),
    ...gone.map((user): Step => ({ kind: 'removeUser', user })),
    ...found.acls.filter(acl => !isWanted(acl)).map((acl): Step => ({ kind: 'disallow', acl })),
  ]
}

function changesTo(wanted: Configs, found: Configs): readonly ConfigChange[] {
  const gone = Object.keys(found).filter(
    name =>
      wanted[name] === undefined &&
      !throttleConfigPattern.test(name) &&
      name !== replicaConfigs.lost &&
      name !== recoveryGapConfig,
  )
  return [...Object.keys(wanted), ...gone]
    .map(name => ({ name, from: found[name], to: wanted[name] }))
    .filter(({ from, to }) => from !== to)
}

/** Formats an ACL: `User:alice may read topic orders`. Different ACLs have different texts. */
export function textOfAcl(acl: FullAcl): string {
  const { principal, permission, operation, resourceType, resourceName, patternType, host } = acl
  const may = permission === 'allow' ? 'may' : 'may not'
  const what = `${resourceType} ${resourceName}${patternType === 'prefixed' ? '…' : ''}`
  return `${principal} ${may} ${operation} ${what}${host === '*' ? '' : ` from ${host}`}`
}

/**
 * Describes a step in one line, such as `broker 4 leaves`. The text never contains a secret. Do not
 * reword these texts: `plan()` returns nothing else, so its callers may match on them.
 */
export function textOfStep(step: Step): string {
  switch (step.kind) {
    case 'create':
      return 'the cluster is made'
    case 'start':
      return 'the brokers start'
    case 'addBroker':
      return `one more broker in ${step.zone}`
    case 'balance':
      return 'partitions are spread over all brokers'
    case 'removeBroker':
      return `broker ${step.brokerId} leaves`
    case 'restartBroker':
      return `broker ${step.brokerId} restarts: ${textOfChanges(step.changes)}`
    case 'upgradeFeatures':
      return `features: ${step.updates.map(({ name, level }) => `${name} ${level}`).join(', ')}`
    case 'resizeVolumes':
      return `volumes: ${textOfChange(mebibytes(step.from), mebibytes(step.bytes))}`
    case 'setConfig':
      return `brokers: ${textOfChanges(step.changes)}`
    case 'serveMetrics':
      return `metrics are served on port ${step.port}`
    case 'closeMetrics':
      return 'the metrics port is closed'
    case 'createTopic':
      return `topic ${step.topic.name} with ${step.topic.partitions} partitions`
    case 'addPartitions':
      return `topic ${step.name}: partitions ${textOfChange(`${step.from}`, `${step.count}`)}`
    case 'setTopicConfig':
      return `topic ${step.name}: ${textOfChanges(step.changes)}`
    case 'allow':
      return textOfAcl(step.acl)
    case 'disallow':
      return `no more: ${textOfAcl(step.acl)}`
    case 'setPassword':
      return `user ${step.user} has the given password`
    case 'removeUser':
      return `user ${step.user} is removed`
    default:
      return unreachable(step)
  }
}

function textOfChanges(changes: readonly ConfigChange[]): string {
  const texts = changes.map(({ name, from, to }) => {
    return isSecretConfig(name) ? `${name} changes` : `${name} ${textOfChange(from, to)}`
  })
  return texts.join(', ')
}

/** Formats a change as `from → to`, or only as `to` if there was no previous value. */
function textOfChange(from: string | undefined, to = 'default'): string {
  return from === undefined ? to : `${from} → ${to}`
}

function mebibytes(bytes: number | undefined): string | undefined {
  return bytes === undefined ? undefined : `${Math.round(bytes / 2 ** 20)} MiB`
}

/** Whether the config's value must never be shown or stored. */
export function isSecretConfig(name: string): boolean {
  return /password|passphrase|secret|jaas|[.]key$/.test(name)
}
