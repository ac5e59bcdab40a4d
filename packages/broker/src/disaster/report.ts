// What a recovery keeps and what it may lose, for the operator to confirm.

import {
  deadLetterTopicOf,
  priorityTopicOf,
  queueTopicConfigs,
  scheduleTopicOf,
} from '@klamm/protocol'
import { offsetsTopic } from '../metadata/controller/topic-names.ts'
import { shareStateTopic, type TopicImage, transactionsTopic } from '../metadata/index.ts'
import { CoordinatorState, type Repair } from './core/coordinator-state.ts'
import type { BackupComparison } from './core/gap.ts'
import type { Copy, Survivor } from './core/survivor.ts'
import type { DiskContents } from './read-disk.ts'

/** The partitions of one topic that have the same kind of incomplete copy. */
export interface Loss {
  readonly topic: string
  readonly copy: Exclude<Copy, 'complete'>
  readonly partitions: readonly number[]
}

export interface LossReport {
  readonly partitionCount: number
  /** Every partition that is not listed is complete. */
  readonly losses: readonly Loss[]
  readonly queues: readonly string[]
  /** Without the groups of `queues`. */
  readonly groups: readonly string[]
  readonly transactionalIds: readonly string[]
  /** Whether state is lost that held the only record of some names, so the list may lack some. */
  readonly hasUnknownGroups: boolean
  readonly hasUnknownTransactionalIds: boolean
  /** The groups and queues whose progress is set back to the end of a log. */
  readonly rewound: readonly string[]
  /** The partitions in which a transaction is aborted, because no coordinator knows it. */
  readonly aborted: readonly { readonly topic: string; readonly partition: number }[]
}

const incompleteCopies = ['missing', 'behind', 'corrupt'] as const

/** The part of the report that needs no record to be read, so that a running broker can make it. */
export function partitionLosses(
  survivor: Survivor,
): Pick<LossReport, 'partitionCount' | 'losses' | 'queues'> {
  const coordinators = new CoordinatorState(survivor, new Map())
  const topics = [...survivor.disk.image.topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  const losses = topics.flatMap(topic => lossesOf(survivor, topic))
  const damaged = new Set(losses.map(({ topic }) => topic))
  const queues = topics
    .map(({ name }) => name)
    .filter(name => isQueue(survivor, name))
    .filter(
      name =>
        topicsOfQueue(name).some(topic => damaged.has(topic)) ||
        coordinators.isShardIncomplete(shareStateTopic, name),
    )
  const partitionCount = topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
  return { partitionCount, losses, queues }
}

/**
 * Whether a recovery would drop what the cluster has stored (REC-9): the disk has no record, as on
 * a standby, or only the beginning of a first copy, which the backup surpasses.
 */
export function isUselessSurvivor(
  { partitionCount, losses }: Pick<LossReport, 'partitionCount' | 'losses'>,
  lacksRecords: boolean,
  backup: BackupComparison,
): boolean {
  const missing = losses.flatMap(({ copy, partitions }) => (copy === 'missing' ? partitions : []))
  const hasNothing = partitionCount > 0 && missing.length === partitionCount
  return hasNothing || (lacksRecords && backup.state === 'newer')
}

export function lossReport(contents: DiskContents, repairs: readonly Repair[]): LossReport {
  const { survivor, coordinators } = contents
  const partitions = partitionLosses(survivor)
  const damaged = new Set(partitions.losses.map(({ topic }) => topic))
  const rewound = repairs.flatMap(repair => ('record' in repair ? [repair.record.groupId] : []))
  return {
    ...partitions,
    groups: [...coordinators.affectedGroups()].filter(id => !isQueue(survivor, id)).sort(),
    transactionalIds: coordinators.affectedTransactionalIds().sort(),
    hasUnknownGroups: damaged.has(offsetsTopic) || damaged.has(shareStateTopic),
    hasUnknownTransactionalIds: damaged.has(transactionsTopic),
    rewound: [...new Set(rewound)].sort(),
    aborted: repairs
      .filter(({ kind }) => kind === 'abort')
      .map(({ topic, partition }) => ({ topic: topic.name, partition })),
  }
}

function lossesOf(survivor: Survivor, topic: TopicImage): Loss[] {
  const copies = topic.partitions.map((_, index) => survivor.copyOf(topic, index))
  return incompleteCopies.flatMap(copy => {
    const partitions = [...copies.keys()].filter(index => copies[index] === copy)
    return partitions.length === 0 ? [] : [{ topic: topic.name, copy, partitions }]
  })
}

function isQueue({ disk }: Survivor, name: string): boolean {
  return disk.image.configs.of('topic', name).get(queueTopicConfigs.queueGroup) === name
}

function topicsOfQueue(queue: string): string[] {
  return [
    queue,
    priorityTopicOf(queue, 'high'),
    priorityTopicOf(queue, 'low'),
    scheduleTopicOf(queue),
    deadLetterTopicOf(queue),
    `${queue}.job-events`,
    `${queue}.job-control`,
  ]
}
