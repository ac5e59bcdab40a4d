// Derives the health of a cluster, with readable reasons, from the brokers' reports.

import type { Partitions } from '@klamm/broker'
import type { NodeReport } from './node-report.ts'

/** `report` is undefined if the broker is not running or does not respond. */
export interface NodeState {
  readonly brokerId: number
  readonly report: NodeReport | undefined
  /** Why the broker is down, if its supervisor knows. */
  readonly trouble?: string | undefined
}

export interface BrokerHealth {
  readonly brokerId: number
  /**
   * Why the broker is not ready to serve clients, or not ready for a rolling restart to proceed to
   * the next broker. Empty if the broker is ready.
   */
  readonly reasons: readonly string[]
}

/** `degraded`: clients are served, but with less redundancy than configured. */
export interface ClusterHealth {
  readonly status: 'healthy' | 'degraded' | 'unavailable'
  readonly reasons: readonly string[]
}

/** A broker is ready when it is registered and unfenced, and all its replicas are in sync. */
export function brokerHealth({ brokerId, report, trouble }: NodeState): BrokerHealth {
  if (report === undefined) return { brokerId, reasons: [trouble ?? 'it does not respond'] }
  const reasons: string[] = []
  if (!report.isRegistered) reasons.push('the controller has not registered it')
  else if (!report.isServing) reasons.push('the controller has not unfenced it yet')
  const behind = report.replicas.filter(({ isInSync }) => !isInSync)
  if (behind.length > 0) {
    const names = behind.slice(0, 5).map(({ topic, partition }) => `${topic}-${partition}`)
    reasons.push(`not in sync: ${listed({ count: behind.length, examples: names })}`)
  }
  return { brokerId, reasons }
}

/** Uses the report of the broker with the most recent metadata. */
export function clusterHealth(states: readonly NodeState[]): ClusterHealth {
  const reports = states.flatMap(({ report }) => report ?? [])
  const latest = reports.toSorted((a, b) => b.cluster.metadataOffset - a.cluster.metadataOffset)[0]
  const broken = states.flatMap(({ brokerId, trouble }) => (trouble ? [{ brokerId, trouble }] : []))
  const mild = broken.map(({ brokerId, trouble }) => `broker ${brokerId}: ${trouble}`)
  if (latest === undefined)
    return { status: 'unavailable', reasons: ['no broker responds', ...mild] }
  const { offline, underMinIsr, underReplicated, brokers } = latest.cluster
  const severe: string[] = []
  if (reports.every(({ quorum }) => quorum.leaderId < 0)) {
    severe.push('no controller is elected: topics and brokers cannot change')
  }
  if (offline.count > 0) severe.push(`without a leader: ${listed(offline)}`)
  if (underMinIsr.count > 0) {
    severe.push(`fewer replicas in sync than min.insync.replicas: ${listed(underMinIsr)}`)
  }
  for (const { brokerId, disk } of reports) {
    if (disk.isFull) severe.push(`the disk of broker ${brokerId} is full: producers have to wait`)
  }
  for (const { brokerId, isServing } of brokers) {
    if (isServing || broken.some(other => other.brokerId === brokerId)) continue
    mild.push(`broker ${brokerId} is fenced`)
  }
  if (underReplicated.count > 0) mild.push(`replicas not in sync: ${listed(underReplicated)}`)
  const status = severe.length > 0 ? 'unavailable' : mild.length > 0 ? 'degraded' : 'healthy'
  return { status, reasons: [...severe, ...mild] }
}

function listed({ count, examples }: Partitions): string {
  const more = count - examples.length
  return `${examples.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}
