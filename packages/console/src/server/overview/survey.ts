// Collects the state of a cluster over the Kafka protocol. Querying a single broker is not enough,
// because a broker that has lost contact with the controller keeps serving outdated metadata.

import { type BackupDescription, type BrokerDescription, KafkaError } from '@klamm/client'
import { errorOf } from '@klamm/client/internal'
import { isKlammCluster, readReplicaSettings } from '@klamm/inspect'
import { type DiskFacts, diskOf, type HealthFacts } from '@klamm/inspect/health/rule'
import {
  DescribeCluster,
  DescribeQuorum,
  errorCodes,
  Metadata,
  type MetadataResponse,
} from '@klamm/protocol'
import { autopilotStatusOf } from '@klamm/protocol/autopilot-status'
import type { UserContext } from '../context.ts'
import { ignoreKafkaError } from '../errors.ts'
import { callTimeoutMs, optionalTimeoutMs } from '../limits.ts'
import { logDirsOf, queuesAmong } from '../topics.ts'
import { type KnownSettings, TopicSettings } from './topic-settings.ts'

/** What a Klamm broker reports about the whole cluster. */
type Report = Pick<
  HealthFacts,
  'autopilot' | 'clockSkews' | 'demoted' | 'noController' | 'notices'
> & { readonly upgradeWarning?: string | null }

export interface Survey extends Report {
  readonly clusterId: string | null
  /** If no broker responded, this is the reason, and `brokers` lists the last known brokers. */
  readonly failure: string | undefined
  readonly brokers: readonly SurveyedBroker[]
  /**
   * The controller's broker id. `none`: no controller responds. `unknown`: the cluster does not
   * report the controller to this user.
   */
  readonly controller: number | 'none' | 'unknown'
  readonly topics: readonly SurveyedTopic[]
  /** Undefined if there is none, or no controller to ask. */
  readonly backup?: BackupDescription | 'unknown' | undefined
}

export interface SurveyedBroker extends BrokerDescription {
  /** Undefined if the broker did not respond. */
  readonly roundTripMs: number | undefined
  readonly disk: DiskFacts | undefined
}

export interface SurveyedTopic extends KnownSettings {
  readonly name: string
  readonly isInternal: boolean
  readonly isOfQueue?: boolean
  readonly partitions: readonly {
    readonly partitionIndex: number
    readonly leaderId: number
    readonly replicaNodes: readonly number[]
    readonly isrNodes: readonly number[]
  }[]
}

interface Probe {
  readonly brokerId: number
  readonly roundTripMs: number
  readonly brokers: readonly BrokerDescription[]
  readonly disk: DiskFacts | undefined
  readonly report: Report
}

const lastKnown = (): { brokers: readonly BrokerDescription[] } => ({ brokers: [] })

/** Returns the state of the cluster. A cached result is at most `maxAgeMs` old. */
export function surveyOf(user: UserContext, maxAgeMs = 1_000): Promise<Survey> {
  return user.cached('survey', maxAgeMs, async () => {
    const known = user.state(lastKnown)
    try {
      const found = await survey(user)
      known.brokers = found.brokers
      return found
    } catch (error) {
      ignoreKafkaError(error)
      const brokers = known.brokers.map(each => ({
        ...each,
        roundTripMs: undefined,
        disk: undefined,
      }))
      const failure = (error as KafkaError).message
      return { clusterId: null, failure, brokers, controller: 'unknown', topics: [] }
    }
  })
}

async function survey(user: UserContext): Promise<Survey> {
  const { core } = user
  // The Kafka client needs two seconds to notice that a broker hangs, and then avoids that broker.
  // Wait slightly longer than that, so that the second attempt goes to another broker.
  const anyBroker = () => requestMetadata(user, 'any', [], optionalTimeoutMs + 200)
  const first = (await anyBroker().catch(ignoreKafkaError)) ?? (await anyBroker())
  core.brokers.learn(first.brokers.map(({ nodeId, ...rest }) => ({ id: nodeId, ...rest })))
  const all = await Promise.all(first.brokers.map(({ nodeId }) => probe(user, nodeId)))
  const probes = all.filter(each => each !== undefined)
  const isServing = (brokerId: number, { brokers }: Probe): boolean =>
    brokers.some(each => each.brokerId === brokerId && !each.isFenced)
  const source =
    probes.find(({ brokerId }) => probes.every(by => isServing(brokerId, by))) ?? probes[0]
  if (source === undefined) {
    const addresses = first.brokers.map(({ host, port }) => `${host}:${port}`).join(', ')
    throw new KafkaError('ERR_CONNECTION', `no response at the advertised addresses ${addresses}`)
  }
  const [metadata, controller] = await Promise.all([
    requestMetadata(user, source.brokerId, null, callTimeoutMs),
    controllerOf(user, source.brokerId),
  ])
  const brokers = source.brokers.map((broker): SurveyedBroker => {
    const found = probes.find(({ brokerId }) => brokerId === broker.brokerId)
    // Only the brokers in the first metadata response were probed. A broker that joined after that
    // response has no probe result, and would look unresponsive. So report that broker as fenced
    // until the next survey probes it.
    const isFenced = broker.isFenced || first.brokers.every(each => each.nodeId !== broker.brokerId)
    return { ...broker, isFenced, roundTripMs: found?.roundTripMs, disk: found?.disk }
  })
  const named = metadata.topics.map(topic => ({ ...topic, name: topic.name ?? '' }))
  const [known, queues] = await Promise.all([
    user.state(topicSettingsOf).addTo(named),
    queuesAmong(user, named),
  ])
  const topics = known.map(topic => ({ ...topic, isOfQueue: queues.has(topic.name) }))
  const backup = typeof controller === 'number' ? await backupOf(user) : undefined
  const notices = probes.flatMap(({ report }) => report.notices ?? [])
  const { clusterId } = metadata
  return {
    ...source.report,
    notices,
    clusterId,
    failure: undefined,
    brokers,
    controller,
    topics,
    backup,
  }
}

function backupOf({ admin }: UserContext): Promise<Survey['backup']> {
  return admin
    .describeBackup({ timeoutMs: optionalTimeoutMs })
    .catch((error: unknown) => ignoreKafkaError(error) ?? 'unknown')
}

function requestMetadata(
  { core }: UserContext,
  target: number | 'any',
  topics: [] | null,
  timeoutMs: number,
): Promise<MetadataResponse> {
  const body = {
    topics,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  return core.brokers.request(target, Metadata, body, { timeoutMs })
}

/** Undefined if the broker does not respond. */
async function probe(user: UserContext, brokerId: number): Promise<Probe | undefined> {
  const { core, clock } = user
  const options = { timeoutMs: optionalTimeoutMs }
  try {
    // Connect first, so that the measured round trip does not include setting up the connection.
    await core.brokers.versionFor(brokerId, DescribeCluster, options)
    const startMs = clock.monotonicMs()
    const body = {
      includeClusterAuthorizedOperations: false,
      endpointType: 1,
      includeFencedBrokers: true,
      klammIncludeAutopilot: true,
    }
    const response = await core.brokers.request(brokerId, DescribeCluster, body, options)
    const roundTripMs = clock.monotonicMs() - startMs
    const error = errorOf(response.errorCode, response.errorMessage, 'describing the cluster')
    if (error !== undefined) throw error
    const brokers = response.brokers.map(each => ({ ...each, rack: each.rack ?? undefined }))
    const report = {
      autopilot: autopilotStatusOf(response),
      clockSkews: response.klammClockSkews,
      demoted: response.klammDemoted,
      upgradeWarning: response.klammUpgradeWarning,
      notices: response.klammNotices,
      noController: response.klammNoController ?? undefined,
    }
    const disk = await readDisk(user, brokerId).catch(ignoreKafkaError)
    return { brokerId, roundTripMs, brokers, disk, report }
  } catch (error) {
    if (KafkaError.is(error) && error.code === 'ERR_UNSUPPORTED_VERSION') throw error
    return ignoreKafkaError(error)
  }
}

async function readDisk(user: UserContext, brokerId: number): Promise<DiskFacts | undefined> {
  const options = { timeoutMs: optionalTimeoutMs }
  const isKlamm = await user.cached('is Klamm', 60_000, () => isKlammCluster(user.admin, options))
  return diskOf((await logDirsOf(user, brokerId, [])) ?? [], isKlamm)
}

async function controllerOf({ core }: UserContext, via: number): Promise<Survey['controller']> {
  const body = {
    topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
  }
  // The broker responds only once it has reached a controller. Use a separate connection, so that
  // this wait does not delay other requests.
  const options = { timeoutMs: optionalTimeoutMs, lane: 'coordinator' } as const
  try {
    const response = await core.brokers.request(via, DescribeQuorum, body, options)
    if (response.errorCode === errorCodes.CLUSTER_AUTHORIZATION_FAILED) return 'unknown'
    const quorum = response.topics[0]?.partitions[0]
    return quorum?.errorCode === 0 && quorum.leaderId >= 0 ? quorum.leaderId : 'none'
  } catch (error) {
    ignoreKafkaError(error)
    return (error as KafkaError).code === 'ERR_REQUEST_TIMEOUT' ? 'none' : 'unknown'
  }
}

function topicSettingsOf({ admin, clock }: UserContext): TopicSettings {
  const read = (names: readonly string[]) =>
    readReplicaSettings(admin, names, { timeoutMs: optionalTimeoutMs }).then(
      ({ settings }) => settings,
      ignoreKafkaError,
    )
  return new TopicSettings(read, clock)
}
