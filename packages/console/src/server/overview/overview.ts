// Builds the overview page's data, including cluster health, from the state collected in survey.ts.

import type { Broker, Health, HealthReason, Overview, Zone } from '../../api/overview.ts'
import type { Disk, Survey, SurveyedBroker, SurveyedTopic } from './survey.ts'

type Partition = SurveyedTopic['partitions'][number]

interface Affected {
  readonly partitions: number
  readonly topics: readonly string[]
}

export function overviewOf(survey: Survey): Overview {
  const { clusterId, controller, topics } = survey
  const offline = affected(topics, ({ leaderId }) => leaderId < 0)
  const underReplicated = affected(topics, each => each.isrNodes.length < each.replicaNodes.length)
  const zones = zonesOf(survey)
  return {
    clusterId,
    health: healthOf(survey, zones, offline, underReplicated),
    zones,
    controllerId: typeof controller === 'number' ? controller : null,
    topics: topics.filter(({ isInternal }) => !isInternal).length,
    partitions: topics.reduce((sum, { partitions }) => sum + partitions.length, 0),
    offlinePartitions: offline.partitions,
    underReplicatedPartitions: underReplicated.partitions,
  }
}

function affected(
  all: readonly SurveyedTopic[],
  isAffected: (partition: Partition, topic: SurveyedTopic) => boolean,
): Affected {
  let partitions = 0
  const topics: string[] = []
  for (const topic of all) {
    const count = topic.partitions.filter(each => isAffected(each, topic)).length
    partitions += count
    if (count > 0) topics.push(topic.name)
  }
  // The user's own topics come before internal ones.
  const rank = (name: string): number => Number(name.startsWith('__'))
  return { partitions, topics: topics.sort((a, b) => rank(a) - rank(b)).slice(0, 5) }
}

function healthOf(
  { failure, controller, topics, brokers }: Survey,
  zones: readonly Zone[],
  offline: Affected,
  underReplicated: Affected,
): Health {
  const reasons: HealthReason[] = []
  const add = (severity: HealthReason['severity'], message: string, of?: Affected): void => {
    if (of === undefined) reasons.push({ severity, message, topics: [] })
    else if (of.partitions > 0) {
      const count = of.partitions === 1 ? '1 partition has' : `${of.partitions} partitions have`
      reasons.push({ severity, message: `${count} ${message}`, topics: of.topics })
    }
  }
  if (failure !== undefined) {
    add('unavailable', `No broker responds: ${failure}`)
    return { status: 'unavailable', reasons }
  }
  if (controller === 'none') {
    add('unavailable', 'No controller responds, so topics and leaders cannot change.')
  }
  add('unavailable', 'no leader, so clients can neither produce nor consume there.', offline)
  const underMinIsr = affected(
    topics,
    ({ leaderId, isrNodes, replicaNodes }, { minInSync = 0 }) => {
      return leaderId >= 0 && isrNodes.length < Math.min(minInSync, replicaNodes.length)
    },
  )
  const rejected = 'fewer in-sync replicas than min.insync.replicas, so acks=all writes fail.'
  add('unavailable', rejected, underMinIsr)
  for (const { brokerId, state } of zones.flatMap(zone => zone.brokers)) {
    if (state === 'unreachable') add('degraded', `Broker ${brokerId} does not respond.`)
    if (state !== 'fenced') continue
    add('degraded', `Broker ${brokerId} is fenced: it is down or cannot reach the controller.`)
  }
  for (const { brokerId, disk } of brokers) {
    const problem = disk && diskProblem(disk)
    if (problem !== undefined) add(problem[0], `The disk of broker ${brokerId} is ${problem[1]}.`)
  }
  add('degraded', 'a replica that is not in sync.', underReplicated)
  const rank = ({ severity }: HealthReason): number => Number(severity === 'degraded')
  reasons.sort((a, b) => rank(a) - rank(b))
  return { status: reasons[0]?.severity ?? 'healthy', reasons }
}

/**
 * Reports a disk that is full or nearly full. Klamm cordons a full log directory, but an operator
 * of Apache Kafka may cordon a directory for any reason. So a cordoned disk counts as full only if
 * it is also low on space.
 */
function diskProblem(disk: Disk): [HealthReason['severity'], string] | undefined {
  const { totalBytes, freeBytes, isCordoned } = disk
  const isLow = freeBytes < 0.1 * totalBytes
  if (freeBytes === 0 || (isCordoned && (isLow || freeBytes < 2 ** 30))) {
    return ['unavailable', 'full, so producers have to wait']
  }
  return isLow
    ? ['degraded', `${Math.floor(100 - (100 * freeBytes) / totalBytes)}% full`]
    : undefined
}

function zonesOf({ brokers, topics, failure }: Survey): Zone[] {
  const counts = new Map(brokers.map(({ brokerId }) => [brokerId, { leaders: 0, replicas: 0 }]))
  for (const { partitions } of topics) {
    for (const { leaderId, replicaNodes } of partitions) {
      for (const brokerId of replicaNodes) {
        // Before Kafka 4.0, a broker that is down appears only in the partitions' replica lists.
        const count = counts.get(brokerId) ?? { leaders: 0, replicas: 0 }
        counts.set(brokerId, count)
        count.replicas += 1
        count.leaders += Number(brokerId === leaderId)
      }
    }
  }
  const zones = new Map<string | null, Broker[]>()
  for (const [brokerId, count] of [...counts].sort(([a], [b]) => a - b)) {
    const found = brokers.find(each => each.brokerId === brokerId)
    const { rack = null, disk } = found ?? {}
    // In-memory and elastic file systems have no fixed size, and report the largest possible value.
    const hasSize = disk !== undefined && disk.totalBytes < Number.MAX_SAFE_INTEGER
    const broker: Broker = {
      brokerId,
      address: found === undefined ? null : `${found.host}:${found.port}`,
      state: failure === undefined ? stateOf(found) : 'unreachable',
      ...count,
      disk: hasSize ? { totalBytes: disk.totalBytes, freeBytes: disk.freeBytes } : null,
    }
    zones.set(rack, [...(zones.get(rack) ?? []), broker])
  }
  return [...zones]
    .map(([name, inZone]) => ({ name, brokers: inZone }))
    .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
}

function stateOf(broker: SurveyedBroker | undefined): Broker['state'] {
  if (broker === undefined || broker.isFenced) return 'fenced'
  return broker.roundTripMs === undefined ? 'unreachable' : 'up'
}
