// Derives the health of a cluster, with readable reasons, from the brokers' reports.

import { queueWarnings } from '@klamm/inspect/health/queue-warnings'
import {
  type BrokerFacts,
  type HealthReason,
  healthOf,
  listed,
  warningFindings,
} from '@klamm/inspect/health/rule'
import { subscriptionFindings } from '@klamm/inspect/health/subscriptions'
import { demotionProblem } from '@klamm/protocol/cluster-health'
import { type Finding, type HealthCode, messagesOf } from '@klamm/protocol/health-codes'
import { queueNameOf } from '@klamm/protocol/queue-name'
import type { NodeReport } from './node-report.ts'

/** `report` is undefined if the broker is not running or does not respond. */
export interface NodeState {
  readonly brokerId: number
  readonly report: NodeReport | undefined
  /** Why the broker is down, if its supervisor knows. */
  readonly trouble?: string | undefined
  /** That this broker has met a second cluster, or a copy of a disk. */
  readonly warning?: string | undefined
  /** Why a single instance refuses clients although its broker runs. */
  readonly refusal?: string | undefined
  /** Whether the broker's readiness is also that of the application which embeds it. */
  readonly hasApplication?: boolean
  /** That this application is still starting, or has failed to. */
  readonly applicationProblem?: string | undefined
}

export interface BrokerHealth {
  readonly brokerId: number
  /**
   * Why the broker is not ready to serve clients, or not ready for a rolling restart to proceed to
   * the next broker. Empty if the broker is ready.
   */
  readonly reasons: readonly string[]
}

/** `degraded`: clients are served, but with less redundancy than configured, or data was lost. */
export interface ClusterHealth {
  readonly status: 'healthy' | 'degraded' | 'unavailable'
  readonly reasons: readonly string[]
  /**
   * What needs attention but leaves `status` as it is: an unfinished upgrade; and of a local
   * broker, a certificate that expires soon, a check without an answer, jobs that wait until
   * somebody acts, or a subscription that is full or has missed events. Absent if empty.
   */
  readonly warnings?: readonly string[]
  /**
   * When a restore point was last verified, in ms since the epoch; null if none is known to have
   * been. Absent without a backup.
   */
  readonly backupVerifiedMs?: number | null
}

/** What messages call a broker. Its id is -1 until a new instance has joined a cluster. */
export function brokerName(brokerId: number): string {
  return brokerId < 0 ? 'the broker' : `broker ${brokerId}`
}

/**
 * A broker is ready when it is unfenced, has a controller, and all its replicas are in sync. An
 * application stays ready while its broker is demoted.
 */
export function brokerHealth(state: NodeState): BrokerHealth {
  return { brokerId: state.brokerId, reasons: messagesOf(readinessFindings(state)) }
}

export function readinessFindings(state: NodeState): Finding[] {
  const { report, trouble, refusal, hasApplication } = state
  if (refusal !== undefined) return [{ code: 'refusing_clients', message: refusal }]
  if (report === undefined)
    return [{ code: 'no_broker', message: trouble ?? 'it does not respond' }]
  const reasons: Finding[] = []
  const add = (code: HealthCode, message: string): void => void reasons.push({ code, message })
  if (!report.isRegistered) add('not_serving', 'the controller has not registered it')
  else if (!report.isServing) add('not_serving', 'the controller has not unfenced it yet')
  if (report.noController !== undefined) add('no_controller', report.noController)
  const { autopilot } = report
  if (report.isServing && autopilot?.notReady !== undefined)
    add('awaiting_data', autopilot.notReady)
  // The autopilot knows which new replicas are urgent. The others only even out the load.
  const isPiloted = autopilot !== undefined && autopilot.brokers.length > 0
  const behind = report.replicas.filter(each => !each.isInSync && !(isPiloted && each.isBeingAdded))
  if (behind.length > 0 && !(hasApplication && report.staysReady)) {
    const demotion = report.demoted.find(each => each.brokerId === report.brokerId)
    if (demotion !== undefined) add('slow_broker', demotionProblem(demotion))
    // The user's own topics come before internal ones.
    behind.sort((a, b) => Number(a.topic.startsWith('__')) - Number(b.topic.startsWith('__')))
    const names = behind.slice(0, 5).map(({ topic, partition }) => `${topic}-${partition}`)
    add('under_replicated', `not in sync: ${listed({ count: behind.length, examples: names })}`)
  }
  if (state.applicationProblem) add('application_not_started', state.applicationProblem)
  return reasons
}

type Reason = Finding & Pick<HealthReason, 'severity'>

/** `ClusterHealth` with codes. The sentences and the metrics are both made from it. */
interface Verdict extends Omit<ClusterHealth, 'reasons' | 'warnings'> {
  readonly reasons: readonly Reason[]
  readonly warnings: readonly Finding[]
}

export function clusterHealth(states: readonly NodeState[]): ClusterHealth {
  const { status, reasons, warnings, ...rest } = clusterVerdict(states)
  const minor = warnings.length > 0 && { warnings: messagesOf(warnings) }
  return { status, reasons: messagesOf(reasons), ...minor, ...rest }
}

function unavailable(code: HealthCode, messages: readonly string[]): Verdict {
  const reasons = messages.map((message): Reason => ({ code, message, severity: 'unavailable' }))
  return { status: 'unavailable', reasons, warnings: [] }
}

/** Uses the report of the broker with the most recent metadata. */
export function clusterVerdict(states: readonly NodeState[]): Verdict {
  const refusals = states.flatMap(({ brokerId, refusal }) =>
    refusal ? `${brokerName(brokerId)} refuses clients: ${refusal}` : [],
  )
  if (refusals.length > 0) return unavailable('refusing_clients', refusals)
  const reports = states.flatMap(({ report }) => report ?? [])
  const latest = reports.toSorted((a, b) => b.cluster.metadataOffset - a.cluster.metadataOffset)[0]
  if (latest === undefined) {
    const troubles = states.flatMap(({ brokerId, trouble }) =>
      trouble ? `${brokerName(brokerId)}: ${trouble}` : [],
    )
    return unavailable('no_broker', ['no broker responds', ...troubles])
  }
  const isServing = new Map(latest.cluster.brokers.map(each => [each.brokerId, each.isServing]))
  const own = new Map(states.map(state => [state.brokerId, state]))
  const brokers = [...new Set([...isServing.keys(), ...own.keys()])].map(
    (brokerId): BrokerFacts => {
      const { trouble, report } = own.get(brokerId) ?? {}
      const isSilent = isServing.has(brokerId) && own.has(brokerId) && report === undefined
      const state = isServing.get(brokerId) === false ? 'fenced' : isSilent ? 'unreachable' : 'up'
      const { address } = latest.cluster.brokers.find(each => each.brokerId === brokerId) ?? {}
      return { brokerId, state, trouble, disk: report?.disk, address }
    },
  )
  const controller = reports.every(({ quorum }) => quorum.leaderId < 0) ? 'none' : 'elected'
  const { cluster: partitions, autopilot, clockSkews, demoted } = latest
  // A broker that has just started, or is cut off, knows less than the others.
  const backups = reports.flatMap(each => each.backup ?? []).sort((a, b) => a.ageMs - b.ageMs)
  const backup = backups.find(({ pointMs }) => pointMs !== undefined) ?? backups.at(-1)
  const facts = { controller, brokers, partitions, autopilot, clockSkews, demoted, backup } as const
  const warnings = states.flatMap(({ warning: message }): Reason | [] =>
    message ? { code: 'second_cluster', message, severity: 'degraded' } : [],
  )
  // An open broker repeats its host's warning, for clients.
  const notices = reports
    .flatMap(each => each.notices)
    .filter(({ message }) => !warnings.some(each => message.endsWith(each.message)))
  const { status, reasons } = healthOf({ ...facts, notices, noController: latest.noController })
  const minor = [warningFindings({ ...latest, notices }), ...reports.map(storeWarnings)].flat()
  return {
    status: status === 'healthy' && warnings.length > 0 ? 'degraded' : status,
    reasons: [...reasons, ...warnings],
    warnings: minor,
    ...(backup && {
      backupVerifiedMs: Math.max(...backups.map(each => each.verifiedMs ?? 0)) || null,
    }),
  }
}

/** Of the queues and subscriptions that this broker leads. */
function storeWarnings({ jobStores }: NodeReport): Finding[] {
  return jobStores.flatMap(({ topic, jobs }) => {
    if (jobs === undefined) return []
    const [name, { subscription, workers }] = [queueNameOf(topic), jobs]
    const problems = subscription
      ? subscriptionFindings({ ...subscription, workers }, subscription.nowMs)
      : []
    return [
      ...problems.map(each => ({ ...each, message: `subscription ${name}: ${each.message}` })),
      ...queueWarnings(name, jobs),
    ]
  })
}
