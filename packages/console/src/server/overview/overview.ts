// Builds the overview page's data, including cluster health, from the state collected in survey.ts.

import type { BackupDescription } from '@klamm/client'
import { noSettings } from '@klamm/inspect'
import { backupProblem, type HealthFacts, healthOf, warningsOf } from '@klamm/inspect/health/rule'
import { ProblemTally } from '@klamm/protocol/replica-health'
import type { Broker, Health, Overview, Zone } from '../../api/overview.ts'
import type { Survey, SurveyedBroker } from './survey.ts'

export function overviewOf(survey: Survey): Overview {
  const { clusterId, controller, topics } = survey
  const problems = new ProblemTally()
  for (const { name, partitions, settings = noSettings } of topics) {
    for (const { partitionIndex: partition, leaderId, replicaNodes, isrNodes } of partitions) {
      problems.add(name, { partition, leaderId, replicas: replicaNodes, isr: isrNodes }, settings)
    }
  }
  const zones = zonesOf(survey)
  return {
    clusterId,
    health: healthIn(survey, zones, problems.found),
    ...(mayLackQuorum(survey) && { mayLackQuorum: true }),
    zones,
    controllerId: typeof controller === 'number' ? controller : null,
    topics: topics.filter(({ isInternal }) => !isInternal).length,
    queueTopics: topics.filter(({ isOfQueue }) => isOfQueue).length,
    partitions: topics.reduce((sum, { partitions }) => sum + partitions.length, 0),
    offlinePartitions: problems.found.offline.count,
    underReplicatedPartitions: problems.found.underReplicated.count,
    ...(survey.autopilot && { autopilot: survey.autopilot }),
    ...(survey.backup !== undefined &&
      survey.backup !== 'unknown' && { backup: backupIn(survey.backup) }),
  }
}

function mayLackQuorum({ noController, failure }: Survey): boolean {
  return noController !== undefined || failure?.includes('needs a majority of the voters') === true
}

function backupIn(backup: BackupDescription): NonNullable<Overview['backup']> {
  const ageMs = backup.pointMs === undefined ? null : backup.ageMs
  return {
    ageMs,
    isStale: (backupProblem(backup) ?? backup.incomplete) !== undefined,
    verifiedMs: backup.verifiedMs ?? null,
    isDamaged: backup.damage !== undefined,
  }
}

function healthIn(
  survey: Survey,
  zones: readonly Zone[],
  partitions: HealthFacts['partitions'],
): Health {
  if (survey.failure !== undefined) {
    const message = `No broker responds: ${survey.failure}`
    const reason = { severity: 'unavailable', message, topics: [] } as const
    return { status: 'unavailable', reasons: [reason], unchecked: [] }
  }
  const disks = new Map(survey.brokers.map(({ brokerId, disk }) => [brokerId, disk]))
  const brokers = zones
    .flatMap(zone => zone.brokers)
    .map(({ brokerId, state, address }) => ({
      brokerId,
      state,
      disk: disks.get(brokerId),
      address: (survey.autopilot && address) ?? undefined,
    }))
  const controller = typeof survey.controller === 'number' ? 'elected' : survey.controller
  const backup = survey.backup === 'unknown' ? undefined : survey.backup
  const { status, reasons } = healthOf({ ...survey, controller, brokers, partitions, backup })
  const warnings = warningsOf(survey).map(sentenceOf)
  const unchecked = uncheckedIn(survey)
  return {
    status: status === 'healthy' && unchecked.length > 0 ? 'limited' : status,
    unchecked,
    ...(warnings.length > 0 && { warnings }),
    reasons: reasons.map(({ severity, message, examples }) => ({
      severity,
      message: sentenceOf(message),
      topics: [...new Set(examples.map(each => each.replace(/-\d+$/, '')))],
    })),
  }
}

function uncheckedIn({ controller, brokers, topics, backup }: Survey): string[] {
  const count = topics.filter(({ isChecked }) => !isChecked).length
  const where = `${count} of ${topics.length} topics`
  const isDiskUnknown = brokers.some(each => stateOf(each) === 'up' && each.disk === undefined)
  return [
    ...(controller === 'unknown' ? ['the metadata quorum'] : []),
    ...(backup === 'unknown' ? ['the backup'] : []),
    ...(isDiskUnknown ? ['disk space'] : []),
    ...(count > 0 ? [`lost partitions and the number of replicas in ${where}`] : []),
  ]
}

export function zonesOf({ brokers, topics, failure }: Survey): Zone[] {
  const counts = new Map(brokers.map(({ brokerId }) => [brokerId, { leaders: 0, replicas: 0 }]))
  for (const { partitions } of topics) {
    for (const { leaderId, replicaNodes } of partitions) {
      for (const brokerId of replicaNodes) {
        // Before Kafka 4.0, a broker that is down appears only in the partitions' replica lists.
        const count = counts.getOrInsert(brokerId, { leaders: 0, replicas: 0 })
        count.replicas += 1
        count.leaders += Number(brokerId === leaderId)
      }
    }
  }
  const zones = new Map<string | null, Broker[]>()
  for (const [brokerId, count] of [...counts].sort(([a], [b]) => a - b)) {
    const found = brokers.find(each => each.brokerId === brokerId)
    const { rack = null, disk } = found ?? {}
    const broker: Broker = {
      brokerId,
      address: found === undefined ? null : `${found.host}:${found.port}`,
      state: failure === undefined ? stateOf(found) : 'unreachable',
      ...count,
      disk: disk === undefined ? null : shownDisk(disk),
    }
    zones.set(rack, [...(zones.get(rack) ?? []), broker])
  }
  return [...zones]
    .map(([name, inZone]) => ({ name, brokers: inZone }))
    .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
}

export function shownDisk({ totalBytes, freeBytes }: NonNullable<Broker['disk']>): Broker['disk'] {
  // In-memory and elastic file systems have no fixed size, and report the largest possible value.
  return totalBytes >= 0 && totalBytes < Number.MAX_SAFE_INTEGER ? { totalBytes, freeBytes } : null
}

function stateOf(broker: SurveyedBroker | undefined): Broker['state'] {
  if (broker === undefined || broker.isFenced) return 'fenced'
  return broker.roundTripMs === undefined ? 'unreachable' : 'up'
}

function sentenceOf(message: string): string {
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}.`
}
