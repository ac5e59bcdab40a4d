// The report of `klamm recover`, in words.

import type { RecoveryPlan } from '@klamm/client'
import type { DirectoryRecovery } from '@klamm/node/host/recover-directory'
import { maxScheduleTimeMs } from '@klamm/protocol'
import { withLostPartitions } from '@klamm/protocol/replica-health'
import { counted } from './output.ts'

type Report = DirectoryRecovery['report']

/** Longer lists are cut short. `--json` has all of it. */
const maxNamed = 30

const headings = {
  missing: 'Lost. This disk has no record of these partitions, which come back empty:',
  behind: 'Incomplete. This disk may lack acknowledged records of these partitions:',
  corrupt: 'Corrupt. These partitions stay offline until you give up their records:',
} as const

const ofQueues = 'Queues, whose jobs may be lost or run again'
const electStep = 'If partitions are offline, run `klamm leader elect --unclean`.'
const acceptStep =
  'Add again what was lost, and run `klamm cluster accept-loss --yes` to end its report in health.'

export function reportLines(report: Report): string[] {
  const { brokerId, clusterId, wasVoter, otherBrokers, metadata, newestRecordMs } = report
  return [
    `${report.directory}: broker ${brokerId} of cluster ${clusterId}, ${wasVoter ? 'a voter' : 'an observer'}`,
    `  metadata:      entry ${metadata.offset} of term ${metadata.term}; its file was last written at ${timeOf(report.metadataFileMs)}`,
    `  newest record: ${newestRecordMs === undefined ? 'none' : `${timeOf(newestRecordMs)}, by its producer's clock`}`,
    `  given up:      ${otherBrokers.length === 0 ? 'no other broker is known' : `brokers ${listOf(otherBrokers)}`}`,
    '',
    inSyncLine(report),
    ...lossLines(report),
    ...section('Affected:', affectedLines(report)),
    ...section('Unknown:', unknownLines(report)),
    ...section('Before you go on:', warningLines(report)),
  ]
}

/** The same for a running broker. */
export function planLines(plan: RecoveryPlan): string[] {
  const givenUp = plan.givenUp.map(
    ({ brokerId, address = 'an unknown address', isVoter, problem = 'running' }) =>
      `broker ${brokerId} at ${address}${isVoter ? ', a voter' : ''}: ${problem}`,
  )
  return [
    `Broker ${plan.brokerId} at ${plan.address} finds no controller, and would become the only voter.`,
    ...section('Given up:', givenUp),
    '',
    inSyncLine(plan),
    ...lossLines(plan),
    ...section('Affected:', plan.queues.length > 0 ? [`${ofQueues}: ${listOf(plan.queues)}`] : []),
    ...section('Before you go on:', plan.warnings),
  ]
}

export function stepsAfter({ losses, mayLackWrites = true }: RecoveryPlan): string[] {
  return [
    'Keep this instance running until `klamm cluster health` shows that the data is replicated again.',
    losses.some(({ copy }) => copy === 'corrupt') && electStep,
    (losses.length > 0 || mayLackWrites) && acceptStep,
  ].filter(step => step !== false)
}

function inSyncLine({ losses, partitionCount, mayLackWrites }: Report | RecoveryPlan): string {
  const complete = losses.reduce((n, each) => n - each.partitions.length, partitionCount)
  const share = `${complete} of ${counted(partitionCount, 'partition')}`
  return mayLackWrites
    ? `In sync at its last contact: ${share}. Whether they lack later writes is unknown.`
    : `Complete as of its last metadata, for acks=all: ${share}.`
}

function lossLines({ losses }: Report | RecoveryPlan): string[] {
  return Object.entries(headings).flatMap(([copy, heading]) => {
    const lines = losses
      .filter(loss => loss.copy === copy)
      .map(({ topic, partitions }) => `${topic}: ${withLostPartitions('', partitions)}`)
    const more = lines.length - maxNamed
    return section(heading, more > 0 ? [...lines.slice(0, maxNamed), moreText(more)] : lines)
  })
}

function affectedLines(report: Report): string[] {
  const aborted = report.aborted.map(({ topic, partition }) => `${topic}-${partition}`)
  const lists = [
    [ofQueues, report.queues],
    ['Groups, which may miss records or read them again', report.groups],
    ['Transactional ids, whose transactions may be kept only in part', report.transactionalIds],
    ['Set back to the end of a log, so that they skip nothing new', report.rewound],
    ['Open transactions that no coordinator knows are aborted in', [...new Set(aborted)]],
  ] as const
  return lists.flatMap(([what, names]) => (names.length > 0 ? [`${what}: ${listOf(names)}`] : []))
}

function unknownLines(report: Report): string[] {
  return [
    report.gap !== undefined && report.gap,
    report.mayLackWrites &&
      !report.hasReadBackup &&
      'If the cluster has a backup, add --backup URL to compare it with this disk.',
    !report.wasStoppedCleanly &&
      'No clean shutdown is recorded. With durability os, a power cut may have taken the last ' +
        'second of records from any partition.',
    report.hasUnknownGroups &&
      'Groups whose state was only in the partitions above cannot be named. They start like new groups.',
    report.hasUnknownTransactionalIds &&
      'Transactional ids whose state was only in the partitions above cannot be named.',
    ...report.damages.map(damage => `The disk is damaged: ${damage}`),
  ].filter(line => line !== false)
}

function warningLines(report: Report): string[] {
  const { isFenced, isOfOneHost, otherBrokers, tieredTopics, hasReadBackup } = report
  return [
    tieredTopics.length > 0 &&
      !hasReadBackup &&
      'Add --backup URL. Without it, the records that were tiered after this disk fell behind are ' +
        `dropped from ${listOf(tieredTopics)}.`,
    isFenced &&
      'The cluster was already recovered from another disk. This would create a second cluster, ' +
        'which never merges with that one.',
    otherBrokers.length > 0 &&
      'If a majority of the voters can be started with their data, do that instead: it loses nothing.',
    otherBrokers.length > 0 &&
      !isOfOneHost &&
      'Recover one disk only. Every other broker that returns with its data is stopped for good, ' +
        'even if its cluster is running.',
    'Keep a copy of the directory. The records were not verified; `klamm log check` does that.',
  ].filter(line => line !== false)
}

export function nextSteps(report: Report): string[] {
  const { isOfOneHost, hasAutopilot, wasVoter, brokerId, losses, damages } = report
  const mayBeOffline = damages.length > 0 || losses.some(({ copy }) => copy === 'corrupt')
  const start = isOfOneHost
    ? ["Start the cluster as before. Never put the other brokers' old directories back."]
    : [
        'Start this broker as before.',
        'Start the others with empty data directories.' +
          (wasVoter || hasAutopilot
            ? ''
            : ` If voters does not list broker ${brokerId}, start one of them first, and wait until it is ready.`),
      ]
  return [
    ...start,
    mayBeOffline && electStep,
    !hasAutopilot && 'Run `klamm reassign replicate`. Until then, all data is on this one disk.',
    (losses.length > 0 || report.mayLackWrites) && acceptStep,
  ].filter(step => step !== false)
}

function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', heading, ...lines.map(line => `  ${line}`)]
}

function listOf(items: readonly (string | number)[]): string {
  const named = items.slice(0, maxNamed)
  const more = items.length - named.length
  return more > 0 ? `${named.join(', ')} ${moreText(more)}` : named.join(', ')
}

function moreText(count: number): string {
  return `and ${count} more (--json lists all)`
}

/** A producer can set a timestamp that is no date. */
function timeOf(ms: number): string {
  if (ms > maxScheduleTimeMs) return `${ms} ms after 1970`
  return new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'long' }).format(ms)
}
