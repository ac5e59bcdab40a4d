// Cluster operations: brokers, the controller quorum and leader elections.

import type { Uuid } from '@klamm/base'
import { DescribeCluster, DescribeQuorum, ElectLeaders, UnregisterBroker } from '@klamm/protocol'
import { type AutopilotStatus, autopilotStatusOf } from '@klamm/protocol/autopilot-status'
import type { ClockSkew, DemotedBroker, HealthNotice } from '@klamm/protocol/cluster-health'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import type { TopicPartition } from './leaders.ts'
import { errorOf, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
  shouldRetry,
} from './retry-loop.ts'

/** A broker, as `Admin.describeCluster` reports it. */
export interface BrokerDescription {
  readonly brokerId: number
  readonly host: string
  readonly port: number
  /** The broker's rack; undefined if not configured. */
  readonly rack: string | undefined
  /** True if the broker is registered but fenced, so it leads no partitions. */
  readonly isFenced: boolean
}

/** The result of `Admin.describeCluster`. */
export interface ClusterDescription {
  readonly clusterId: string
  /**
   * The broker id that the cluster reports as the controller. This may be the id of any broker,
   * since all brokers forward requests to the actual controller. Undefined if no controller is
   * reported.
   */
  readonly controllerId: number | undefined
  /** Sorted by id. */
  readonly brokers: readonly BrokerDescription[]
  /** Present if it was asked for, and the cluster is a Klamm cluster with the autopilot. */
  readonly autopilot?: AutopilotStatus
  /** @private Why the Klamm broker that responded has no controller, and what to do. */
  readonly noController?: string
  /** @private Present if the clocks of a Klamm cluster's brokers differ. */
  readonly clockSkews?: readonly ClockSkew[]
  /** @private Present if a Klamm cluster has demoted a slow broker. */
  readonly demoted?: readonly DemotedBroker[]
  /** @private Present if a Klamm cluster's feature levels lag behind its brokers' release. */
  readonly upgradeWarning?: string
  /** @private Present if the Klamm broker that responded has any. */
  readonly notices?: readonly HealthNotice[]
}

/** Options of `Admin.describeCluster`. */
export interface DescribeClusterOptions extends AdminCallOptions {
  /** Also lists fenced brokers. Default: false. Has no effect before Kafka 4.0. */
  readonly includeFenced?: boolean | undefined
  /** Also reports the state of the autopilot. Default: false. */
  readonly includeAutopilot?: boolean | undefined
  /** @private The broker to ask. Default: any. */
  readonly askedBrokerId?: number | undefined
}

const describing = 'describing the cluster'

export function describeCluster(
  core: ClientCore,
  options: DescribeClusterOptions = {},
): Promise<ClusterDescription> {
  return settleOne(core, describing, options, ({ limits }) =>
    describeClusterOnce(core, { ...options, ...limits() }),
  )
}

/** Describes the cluster in a single attempt, without retries. */
export async function describeClusterOnce(
  core: ClientCore,
  {
    includeFenced = false,
    includeAutopilot = false,
    askedBrokerId,
    signal,
    timeoutMs,
  }: DescribeClusterOptions,
): Promise<ClusterDescription> {
  const body = {
    includeClusterAuthorizedOperations: false,
    endpointType: 1,
    includeFencedBrokers: includeFenced,
    klammIncludeAutopilot: includeAutopilot,
  }
  const response = await core.brokers.request(askedBrokerId ?? 'any', DescribeCluster, body, {
    signal,
    timeoutMs,
  })
  throwIfFailed(response, describing)
  const { clusterId, controllerId, klammNoController, klammClockSkews } = response
  const brokers = response.brokers
    .map(({ rack, ...broker }) => ({ ...broker, rack: rack ?? undefined }))
    .sort((a, b) => a.brokerId - b.brokerId)
  const autopilot = autopilotStatusOf(response)
  return {
    clusterId,
    controllerId: controllerId === -1 ? undefined : controllerId,
    brokers,
    ...(autopilot && { autopilot }),
    ...(klammNoController !== null && { noController: klammNoController }),
    ...(klammClockSkews.length > 0 && { clockSkews: klammClockSkews }),
    ...(response.klammDemoted.length > 0 && { demoted: response.klammDemoted }),
    ...(response.klammUpgradeWarning && { upgradeWarning: response.klammUpgradeWarning }),
    ...(response.klammNotices.length > 0 && { notices: response.klammNotices }),
  }
}

/** How far a voter or an observer has replicated the metadata log. */
export interface QuorumReplica {
  readonly replicaId: number
  /**
   * Id of the replica's log directory; changes when its disk is replaced. `zeroUuid` if unknown.
   */
  readonly replicaDirectoryId: Uuid
  readonly logEndOffset: number
  /** In ms since the epoch; -1 if unknown. */
  readonly lastFetchTimestamp: number
  /** In ms since the epoch; -1 if unknown. */
  readonly lastCaughtUpTimestamp: number
}

/** The state of the controller quorum, as `Admin.describeQuorum` reports it. */
export interface QuorumDescription {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: number
  readonly voters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
}

/**
 * Describes the controller quorum. Rejects with ERR_UNSUPPORTED_VERSION if the API is unsupported.
 */
export function describeQuorum(
  core: ClientCore,
  options?: AdminCallOptions,
): Promise<QuorumDescription> {
  const name = 'describing the quorum'
  return settleOne(core, name, options, async ({ send }) => {
    const partitions = [{ partitionIndex: 0 }]
    const body = { topics: [{ topicName: '__cluster_metadata', partitions }] }
    const response = await send('any', DescribeQuorum, body)
    const partition = response.topics[0]?.partitions[0]
    throwIfFailed(response, name)
    if (partition !== undefined) throwIfFailed(partition, name)
    return {
      leaderId: partition?.leaderId ?? -1,
      leaderEpoch: partition?.leaderEpoch ?? -1,
      highWatermark: partition?.highWatermark ?? -1,
      voters: partition?.currentVoters ?? [],
      observers: partition?.observers ?? [],
    }
  })
}

/** The argument of `Admin.electLeaders`. */
export interface ElectLeadersRequest {
  readonly partitions: readonly TopicPartition[]
  /** Default: `preferred`. An `unclean` election may lose records. */
  readonly electionType?: 'preferred' | 'unclean' | undefined
}

/**
 * Runs a leader election for each of the given partitions, and resolves with those partitions.
 * ELECTION_NOT_NEEDED counts as success.
 */
export function electLeaders<O extends ManyOptions>(
  core: ClientCore,
  { partitions, electionType = 'preferred' }: ElectLeadersRequest,
  options?: O,
): Promise<Results<O, TopicPartition, TopicPartition>> {
  const nameOf = ({ topic, partition }: TopicPartition): string =>
    `electing a leader for ${topic}-${partition}`
  const settings = { name: nameOf, isRetriable: shouldRetryElection }
  return settleMany(core, partitions, options, settings, async (pending, deadline) => {
    const byTopic = Map.groupBy(pending, ({ topic }) => topic)
    const body = {
      electionType: electionType === 'preferred' ? 0 : 1,
      topicPartitions: [...byTopic].map(([topic, ofTopic]) => ({
        topic,
        partitions: ofTopic.map(({ partition }) => partition),
      })),
      timeoutMs: Math.floor(deadline.remainingMs()),
    }
    const response = await deadline.send('any', ElectLeaders, body)
    throwIfFailed(response, 'electing leaders')
    return resultsFor(pending, key => {
      const topic = response.replicaElectionResults.find(each => each.topic === key.topic)
      const answer = topic?.partitionResult.find(each => each.partitionId === key.partition)
      if (answer === undefined) return undefined
      const error = errorOf(answer.errorCode, answer.errorMessage, nameOf(key), key)
      return error === undefined || error.code === 'ELECTION_NOT_NEEDED' ? key : error
    })
  })
}

/**
 * Does not retry when no suitable leader is available. Kafka marks those errors retriable, but an
 * offline broker may stay down for hours.
 */
function shouldRetryElection(error: KafkaError, elapsedMs: number): boolean {
  const { code } = error
  if (code === 'PREFERRED_LEADER_NOT_AVAILABLE' || code === 'ELIGIBLE_LEADERS_NOT_AVAILABLE')
    return false
  return shouldRetry(error, elapsedMs)
}

/** Removes the registration of a decommissioned broker. */
export async function unregisterBroker(
  core: ClientCore,
  brokerId: number,
  options?: AdminCallOptions,
): Promise<void> {
  const name = `unregistering broker ${brokerId}`
  await settleOne(core, name, options, async ({ send }) => {
    throwIfFailed(await send('any', UnregisterBroker, { brokerId }), name, { brokerId })
  })
}
