// Reads the facts for the health rule from any Kafka cluster, through an admin client.

import type { Admin, AdminCallOptions, KafkaError } from '@klamm/client'
import {
  ProblemTally,
  type ReplicaSettings,
  replicaConfigs,
  replicaSettings,
} from '@klamm/protocol/replica-health'
import { type BrokerFacts, diskOf, type HealthFacts } from './rule.ts'

export interface TopicSettings {
  /** By topic. A topic whose configs could not be read has no entry. */
  readonly settings: ReadonlyMap<string, ReplicaSettings>
  /** The first error of such a topic. */
  readonly error: KafkaError | undefined
}

/** What a topic without readable configs is held to. */
export const noSettings: ReplicaSettings = replicaSettings(() => undefined)

/** Topics per DescribeConfigs request. */
const topicsPerRequest = 1_000

export async function readReplicaSettings(
  admin: Admin,
  topics: readonly string[],
  options: AdminCallOptions = {},
): Promise<TopicSettings> {
  const configNames = Object.values(replicaConfigs)
  const settings = new Map<string, ReplicaSettings>()
  let error: KafkaError | undefined
  for (let i = 0; i < topics.length; i += topicsPerRequest) {
    const some = topics.slice(i, i + topicsPerRequest)
    const resources = some.map(name => ({ type: 'topic' as const, name, configNames }))
    const results = await admin.describeConfigs({ resources }, { ...options, failures: 'return' })
    for (const { key, value, error: failure } of results) {
      if (value !== undefined)
        settings.set(
          key.name,
          replicaSettings(name => value.configs.get(name)?.value),
        )
      // The topic may just have been deleted.
      else if (failure?.code !== 'UNKNOWN_TOPIC_OR_PARTITION') error ??= failure
    }
  }
  return { settings, error }
}

export async function isKlammCluster(admin: Admin, options?: AdminCallOptions): Promise<boolean> {
  return (await admin.describeFeatures(options)).some(({ name }) => name === 'klamm.version')
}

export interface ReadFacts extends HealthFacts {
  readonly clusterId: string
  readonly upgradeWarning: string | undefined
  /** What the user may not look at, or what did not respond in time. */
  readonly unchecked: readonly string[]
}

/** `limit` supplies the options of each request, such as the time that is left. */
export async function readHealthFacts(
  admin: Admin,
  limit: () => AdminCallOptions,
): Promise<ReadFacts> {
  const cluster = await admin.describeCluster({
    includeFenced: true,
    includeAutopilot: true,
    ...limit(),
  })
  const topics = []
  for await (const each of admin.topics({ includeInternal: true, ...limit() })) topics.push(each)
  const names = topics.map(({ topic }) => topic)
  const whetherKlamm = isKlammCluster(admin, limit())
  const [isKlamm, notices, quorum, dirs, { settings, error }, backup] = await Promise.all([
    whetherKlamm,
    Promise.all(
      cluster.brokers.map(async ({ brokerId, isFenced }) =>
        !isFenced && (await whetherKlamm) ? noticesOf(admin, brokerId, limit()) : [],
      ),
    ),
    // Without a quorum no broker is fenced and no ISR shrinks, so the metadata still looks healthy.
    admin.describeQuorum(limit()).then(
      () => 'elected' as const,
      (failure: KafkaError) => (failure.retriable ? 'none' : 'unknown'),
    ),
    admin.describeLogDirs({ partitions: [] }, { ...limit(), failures: 'return' }),
    readReplicaSettings(admin, names, limit()),
    admin.describeBackup(limit()).catch(() => 'unknown' as const),
  ])
  const problems = new ProblemTally()
  for (const { topic, partitions } of topics) {
    for (const each of partitions) problems.add(topic, each, settings.get(topic) ?? noSettings)
  }
  const brokers = cluster.brokers.map(({ brokerId, isFenced, host, port }): BrokerFacts => {
    const answer = dirs.find(({ key }) => key === brokerId)
    const state = isFenced ? 'fenced' : answer?.error?.retriable ? 'unreachable' : 'up'
    const address = cluster.autopilot && `${host}:${port}`
    return { brokerId, state, address, disk: diskOf(answer?.value?.logDirs ?? [], isKlamm) }
  })
  const unheard = brokers.filter(({ state }, i) => state === 'up' && notices[i] === undefined)
  const unchecked = [
    ...unheard.map(({ brokerId }) => `the warnings of broker ${brokerId}`),
    ...(quorum === 'unknown' ? ['the metadata quorum'] : []),
    // It is read from the controller, with the same permission.
    ...(quorum === 'elected' && backup === 'unknown' ? ['the backup'] : []),
    ...(dirs.some(each => each.error?.retriable === false) ? ['disk space'] : []),
    ...(error === undefined ? [] : ['lost partitions and the number of replicas']),
  ]
  const controller = cluster.controllerId === undefined ? 'none' : quorum
  return {
    clusterId: cluster.clusterId,
    controller,
    noController: cluster.noController,
    brokers,
    partitions: problems.found,
    autopilot: cluster.autopilot,
    clockSkews: cluster.clockSkews,
    demoted: cluster.demoted,
    backup: backup === 'unknown' ? undefined : backup,
    upgradeWarning: cluster.upgradeWarning,
    notices: notices.flatMap(each => each ?? []),
    unchecked,
  }
}

/** Undefined if the broker does not respond. */
function noticesOf(
  admin: Admin,
  askedBrokerId: number,
  options: AdminCallOptions,
): Promise<HealthFacts['notices']> {
  return admin.describeCluster({ askedBrokerId, ...options }).then(
    ({ notices = [] }) => notices,
    () => undefined,
  )
}
