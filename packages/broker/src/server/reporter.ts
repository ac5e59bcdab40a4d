// Builds a broker's monitoring report from its components.

import { topicConfig } from '../config/topic-config.ts'
import type { GroupService } from '../coordinator/group/group-service.ts'
import {
  brokerLayers,
  type MetadataImage,
  noLeader,
  type PartitionImage,
} from '../metadata/index.ts'
import type {
  BrokerReport,
  ClusterReport,
  Partitions,
  QuorumReport,
  ReplicaReport,
} from '../metrics/report.ts'
import type { PartitionManager } from '../partition/partition-manager.ts'
import type { Quorum } from '../quorum/quorum.ts'

export interface Observed {
  readonly brokerId: number
  readonly staticConfigs: ReadonlyMap<string, string>
  readonly partitions: Pick<PartitionManager, 'get' | 'traffic'>
  readonly groups: Pick<GroupService, 'report'>
  readonly quorum: Pick<Quorum, 'image' | 'rates'> & {
    readonly controller: Pick<Quorum['controller'], 'isActive'>
    readonly status: Pick<
      Quorum['status'],
      'role' | 'term' | 'leader' | 'votedFor' | 'commitIndex' | 'lastIndex'
    >
  }
}

/** Maximum example partitions listed for each kind of problem. */
const maxExamples = 5

/** The part of the report that derives from the metadata and the replicas. */
export type StateReport = Pick<
  BrokerReport,
  'isActiveController' | 'topics' | 'replicas' | 'groups' | 'quorum' | 'cluster'
>

export function stateReport(broker: Observed): StateReport {
  const { quorum, partitions, groups } = broker
  const { image } = quorum
  const replicas: ReplicaReport[] = []
  const offline = new Named()
  const underMinIsr = new Named()
  const underReplicated = new Named()
  for (const { id, name, partitions: images } of image.topics.values()) {
    const wanted = minInSyncOf(image, name, broker)
    images.forEach((partition, index) => {
      const { isr, replicas: assigned, leader } = partition
      // As for produce requests, min.insync.replicas is capped at the replica count.
      const minInSync = Math.min(wanted, assigned.length)
      if (leader === noLeader) offline.add(name, index)
      if (isr.length < minInSync) underMinIsr.add(name, index)
      if (isr.length < assigned.length) underReplicated.add(name, index)
      if (!assigned.includes(broker.brokerId)) return
      const log = logOf(partitions.get(id, index))
      const leads = leadershipOf(partition, broker.brokerId, minInSync)
      const isInSync = isr.includes(broker.brokerId)
      replicas.push({ topic: name, partition: index, isInSync, log, leads })
    })
  }
  return {
    isActiveController: quorum.controller.isActive,
    topics: partitions.traffic(),
    replicas,
    groups: groups.report(),
    quorum: quorumReport(quorum),
    cluster: {
      ...clusterReport(image),
      offline: offline.all,
      underMinIsr: underMinIsr.all,
      underReplicated: underReplicated.all,
    },
  }
}

class Named {
  #count = 0
  readonly #examples: string[] = []

  add(topic: string, partition: number): void {
    this.#count += 1
    if (this.#examples.length < maxExamples) this.#examples.push(`${topic}-${partition}`)
  }

  get all(): Partitions {
    return { count: this.#count, examples: this.#examples }
  }
}

function minInSyncOf(
  image: MetadataImage,
  topic: string,
  { brokerId, staticConfigs }: Observed,
): number {
  const layers = brokerLayers(image, brokerId, staticConfigs)
  return topicConfig(image.configs.of('topic', topic), layers).minInsyncReplicas
}

function logOf(partition: ReturnType<PartitionManager['get']>): ReplicaReport['log'] {
  if (partition === undefined) return undefined
  const { log, highWatermark } = partition
  const { sizeBytes, logStartOffset, logEndOffset } = log
  return { sizeBytes, logStartOffset, highWatermark, logEndOffset }
}

function leadershipOf(
  { leader, isr, replicas }: PartitionImage,
  brokerId: number,
  minInSync: number,
): ReplicaReport['leads'] {
  if (leader !== brokerId) return undefined
  const isPreferred = replicas[0] === brokerId
  return { replicas: replicas.length, inSync: isr.length, minInSync, isPreferred }
}

function quorumReport({ status, rates }: Observed['quorum']): QuorumReport {
  return {
    ...rates,
    role: status.role,
    epoch: status.term,
    leaderId: status.leader?.nodeId ?? -1,
    votedFor: status.votedFor?.nodeId ?? -1,
    highWatermark: status.commitIndex + 1,
    logEndOffset: status.lastIndex + 1,
  }
}

function clusterReport(
  image: MetadataImage,
): Pick<ClusterReport, 'metadataOffset' | 'brokers' | 'topics'> {
  return {
    metadataOffset: image.position.offset,
    brokers: [...image.cluster.brokers.values()].map(({ id, fenced }) => {
      return { brokerId: id, isServing: !fenced }
    }),
    topics: [...image.topics.values()].map(({ name, partitions }) => {
      return { topic: name, partitions: partitions.length }
    }),
  }
}
